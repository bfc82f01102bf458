// Keeps the draft of a policy in the browser's history. On Back, a browser has at best the page as it first arrived, without the
// rules that were typed into it since, so the node is asked for that page again with the fields as they were left.
(() => {
  const sheet = () => document.getElementById("sheet");
  // htmx would overwrite the history entry with each answer that it gets.
  if (sheet()) htmx.config.history = false;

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
    const page = await load(sheet().action, { method: "POST", body });
    if (!page.getElementById("sheet")) return;
    document.title = page.title;
    document.body.replaceChildren(...page.body.children);
    htmx.process(document.body);
  }

  for (const name of ["submit", "change"]) document.addEventListener(name, keep);
  addEventListener("pageshow", () => {
    const form = sheet();
    if (!form) return;
    // A policy that was only opened is read again, so that a reload shows its newest version.
    if (!history.state?.draft) return location.search || keep();
    form.inert = true;
    restore(history.state.draft).finally(() => (form.inert = false));
  });
})();
