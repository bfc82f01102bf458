// What live pages need beside the two libraries: it says when the connection is lost and when it is back, and it sees to it that
// nothing that a person opened or ticked is lost or moves to something else when a part of the page is made anew.
(() => {
  // The node lets itself be heard every fifteen seconds.
  const SILENCE = 45000;
  // Long enough to be read.
  const NEWS = 10000;
  const RETRY = 3000;
  let timer;
  let retryTimer;
  let hasSessionEnded = false;

  function say(lost) {
    for (const notice of document.querySelectorAll("[data-connection]")) {
      const trouble = hasSessionEnded ? notice.dataset.ended : notice.dataset.lost;
      const text = lost ? trouble : notice.dataset.back;
      const was = notice.dataset.connection;
      notice.dataset.connection = lost ? "lost" : "open";
      // Whoever never lost it need not hear that it is there.
      if (lost || was === "lost") notice.textContent = text;
      if (was === "lost" && !lost) setTimeout(() => notice.dataset.connection === "open" && (notice.textContent = ""), NEWS);
    }
  }

  function heard() {
    hasSessionEnded = false;
    clearTimeout(timer);
    timer = setTimeout(() => document.hidden || say(true), SILENCE);
    say(false);
  }

  for (const name of ["htmx:sse:after:connection", "beat", "changed"]) document.addEventListener(name, heard);
  document.addEventListener("htmx:sse:error", ({ detail: { status } }) => {
    if (status === 401) hasSessionEnded = true;
    say(true);
  });
  document.addEventListener("visibilitychange", () => {
    // A hidden page is not connected; it connects again when it is looked at.
    clearTimeout(timer);
    if (!document.hidden) timer = setTimeout(() => say(true), SILENCE);
  });

  // The stream announces each change once, so a failed refresh would leave the page out of date.
  document.addEventListener("htmx:finally:request", ({ detail: { ctx } }) => {
    if (ctx.sourceElement.id !== "live") return;
    clearTimeout(retryTimer);
    const hasFailed = ctx.text === undefined || ctx.response.status >= 500;
    if (hasFailed) retryTimer = setTimeout(() => htmx.trigger(ctx.sourceElement, "retry"), RETRY);
  });

  // The library reconnects only a stream that was open once.
  document.addEventListener("htmx:finally:request", ({ detail: { ctx } }) => {
    if (ctx.sourceElement.id !== "stream" || ctx.response?.headers.get("content-type")?.includes("text/event-stream")) return;
    say(true);
    setTimeout(() => htmx.trigger(ctx.sourceElement, "retry"), RETRY);
  });

  htmx.registerExtension("live", {
    htmx_before_morph_attr: (element, { attrName, newValue }) => {
      // What somebody opened or closed stays so.
      if (attrName === "open" && element.matches("details, dialog")) return false;
      // A tick belongs to what it was made for, and not to what stands in its place now.
      if (attrName === "value" && element.matches("input[type=checkbox], input[type=radio]") && element.value !== newValue) {
        element.checked = false;
      }
    },
  });
})();
