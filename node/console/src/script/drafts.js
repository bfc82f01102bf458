// Keeps the draft of a policy in the browser's history. Back shows a page as it first arrived, without the rules that were typed
// into it since, so the node is asked for that page again with the fields as they were left.
(() => {
  const sheet = () => document.getElementById("sheet");

  function keep() {
    if (sheet()) history.replaceState({ draft: [...new FormData(sheet())] }, "");
  }

  async function load(address, options) {
    const answer = await fetch(address, options);
    return new DOMParser().parseFromString(await answer.text(), "text/html");
  }

  async function restore(draft) {
    const body = new URLSearchParams(draft);
    // The person may have signed in again since.
    const csrf = (await load("/console/policies")).querySelector("[name=csrf]");
    if (csrf) body.set("csrf", csrf.value);
    const restored = (await load(sheet().action, { method: "POST", body })).getElementById("sheet");
    if (!restored) return;
    sheet().replaceWith(restored);
    htmx.process(restored);
  }

  for (const name of ["submit", "change"]) document.addEventListener(name, keep);
  addEventListener("pageshow", () => {
    const form = sheet();
    if (!form || !history.state?.draft) return;
    form.inert = true;
    restore(history.state.draft).finally(() => (form.inert = false));
  });
})();
