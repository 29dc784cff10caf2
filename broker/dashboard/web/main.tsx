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

const root = document.getElementById("app");
if (root) render(<App />, root);
