// Conveniences that need a script: ticking a whole page, copying, closing a menu. Their controls have the class `scripted`.
(() => {
  document.documentElement.classList.add("has-scripts");

  document.addEventListener("change", ({ target }) => {
    const table = target.closest("table");
    const all = table?.querySelector("[data-tick-all]");
    if (!all) return;
    const boxes = [...table.querySelectorAll("tbody input[type=checkbox]")];
    if (target === all) for (const box of boxes) box.checked = all.checked;
    const ticked = boxes.filter((box) => box.checked).length;
    all.checked = ticked === boxes.length;
    all.indeterminate = ticked > 0 && !all.checked;
    // "All that match" is chosen anew for each selection, never left over from the last one.
    target.form.elements.which.value = "ticked";
  });

  async function copy(button) {
    const source = document.getElementById(button.dataset.copy);
    getSelection().selectAllChildren(source);
    try {
      await navigator.clipboard.writeText(source.textContent);
      button.textContent = "Copied";
    } catch {
      // Browsers refuse the clipboard without TLS, or when the person has forbidden it.
      button.textContent = "Selected: press Ctrl+C";
    }
  }

  document.addEventListener("click", ({ target }) => {
    for (const menu of document.querySelectorAll("details.menu[open]")) menu.open = menu.contains(target);
    if (target.matches("[data-copy]")) copy(target);
  });

  document.addEventListener("keydown", ({ key }) => {
    const menu = key === "Escape" && document.querySelector("details.menu[open]");
    if (!menu) return;
    menu.open = false;
    menu.querySelector("summary").focus();
  });
})();
