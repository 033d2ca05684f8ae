// Light and dark. The browser remembers the choice.

import { h, icon } from "./dom.js";

const THEME = "godwit-theme";
const { dataset } = document.documentElement;

function turnTheme() {
  const dark = matchMedia("(prefers-color-scheme: dark)").matches;
  const shown = dataset.theme || (dark ? "dark" : "light");

  dataset.theme = shown === "dark" ? "light" : "dark";
  localStorage.setItem(THEME, dataset.theme);
}

export const themeButton = () => h("button", { type: "button", class: "quiet", onclick: turnTheme,
  "aria-label": "Switch theme", title: "Switch theme" }, icon("theme"));

dataset.theme = localStorage.getItem(THEME) ?? "";
