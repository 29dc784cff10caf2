import "leaflet/dist/leaflet.css";
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { render } from "preact";
import { session } from "./api/session";
import { Login } from "./pages/Login";
import { Shell } from "./Shell";
import { useStore } from "./store";

function App() {
  const current = useStore(session);
  return current ? <Shell session={current} /> : <Login />;
}

// A double click is one action. Its second click could hit a row that the first has moved there.
function ignoreRepeatedClick(event: MouseEvent): void {
  const button = event.target instanceof Element ? event.target.closest("button") : null;
  if (event.detail < 2 || !button || button.closest("[data-repeats]")) return;
  event.preventDefault();
  event.stopPropagation();
}

// So is a key that is held down.
function ignoreRepeatedEnter(event: KeyboardEvent): void {
  if (event.key !== "Enter" || !event.repeat) return;
  if (event.target instanceof Element && event.target.closest("textarea, [data-repeats]")) return;
  event.preventDefault();
  event.stopPropagation();
}

document.addEventListener("keydown", ignoreRepeatedEnter, true);
document.addEventListener("click", ignoreRepeatedClick, true);
const root = document.getElementById("app");
if (root) render(<App />, root);
