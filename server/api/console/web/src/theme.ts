// The theme follows the system until the user chooses one.
const root = document.documentElement;

// A browser that blocks site data throws on each use of localStorage. The choice then lasts until a reload.
function withStorage(use: (storage: Storage) => void): void {
  try {
    use(localStorage);
  } catch {}
}

export function restoreTheme(): void {
  withStorage((storage) => {
    const theme = storage.getItem("theme");
    if (theme) root.dataset.theme = theme;
  });
}

export function switchTheme(): void {
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const theme = (root.dataset.theme ?? system) === "dark" ? "light" : "dark";
  root.dataset.theme = theme;
  withStorage((storage) => storage.setItem("theme", theme));
}
