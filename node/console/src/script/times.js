// Shows the node's UTC times in the reader's zone: how long ago, or the day and time; the exact moment on hover.
(() => {
  const [MINUTE, HOUR, DAY] = [60e3, 3600e3, 86400e3];
  // Beyond it a date says more than a number of days.
  const RECENT = 14 * DAY;
  const format = (options) => new Intl.DateTimeFormat(undefined, options);
  const clock = { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit" };
  const [thisYear, otherYear] = [format(clock), format({ ...clock, year: "numeric" })];
  const [date, exact] = [format({ dateStyle: "medium" }), format({ dateStyle: "full", timeStyle: "long" })];
  // Paper has no hover, and is read on another day.
  let printing = false;

  function relative(moment, now) {
    const distance = Math.abs(now - moment);
    if (distance < MINUTE) return "just now";
    if (distance >= RECENT) return date.format(moment);
    const [size, unit] = distance < HOUR ? [MINUTE, "min"] : distance < 2 * DAY ? [HOUR, "h"] : [DAY, "days"];
    const amount = `${Math.floor(distance / size)} ${unit}`;
    return moment < now ? `${amount} ago` : `in ${amount}`;
  }

  const utc = (element) => element.dateTime.replace("T", " ");

  function said(element, now) {
    if (printing) return utc(element);
    const moment = new Date(element.dateTime);
    if (!element.classList.contains("local")) return relative(moment, now);
    return (moment.getFullYear() === now.getFullYear() ? thisYear : otherYear).format(moment);
  }

  function show() {
    const now = new Date();
    for (const element of document.querySelectorAll("time[datetime]")) {
      if (Number.isNaN(Date.parse(element.dateTime))) continue;
      const [text, title] = [said(element, now), `${exact.format(new Date(element.dateTime))}\n${utc(element)}`];
      if (element.textContent !== text) element.textContent = text;
      if (element.title !== title) element.title = title;
    }
    changes.takeRecords();
  }

  // A live part comes back with the node's texts. Observers run before the browser paints, so they are never seen.
  const changes = new MutationObserver(show);
  changes.observe(document.body, { subtree: true, childList: true, characterData: true });
  for (const [name, value] of [["beforeprint", true], ["afterprint", false]]) {
    addEventListener(name, () => {
      printing = value;
      show();
    });
  }
  setInterval(show, MINUTE / 4);
  show();
})();
