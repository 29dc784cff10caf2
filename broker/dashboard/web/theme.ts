// Light or dark: the system's setting, until the user chooses.
import { Store } from "./store";

type Theme = "light" | "dark";

const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

function apply(): Theme {
  const chosen = localStorage.getItem("naru.theme");
  const isDark = chosen === null ? systemIsDark.matches : chosen === "dark";
  return (document.documentElement.dataset.theme = isDark ? "dark" : "light");
}

export const theme = new Store(apply());
systemIsDark.addEventListener("change", () => theme.set(apply()));

export function toggleTheme(): void {
  localStorage.setItem("naru.theme", theme.value === "dark" ? "light" : "dark");
  theme.set(apply());
}

/** Returns a color of style.css, for drawing on a canvas. */
export function color(name: string): string {
  return getComputedStyle(document.documentElement)
    .getPropertyValue("--" + name)
    .trim();
}
