// Keeps countdowns and stopwatches running. They start from durations that the node measured, so the browser's clock may be wrong.
(() => {
  const UNITS = [[86400, "day", "days"], [3600, "h", "h"], [60, "min", "min"], [1, "s", "s"]];
  const readings = new WeakMap();

  // The two largest units, as the node writes them.
  function duration(seconds) {
    const first = UNITS.findIndex(([size]) => seconds >= size);
    if (first < 0) return "0 s";
    const parts = [];
    let rest = seconds;
    for (const [size, one, many] of UNITS.slice(first, first + 2)) {
      const count = Math.floor(rest / size);
      rest %= size;
      if (count > 0) parts.push(`${count} ${count === 1 ? one : many}`);
    }
    return parts.join(" ");
  }

  function tick(clock) {
    const countsDown = "left" in clock.dataset;
    const millis = Number(clock.dataset.left ?? clock.dataset.elapsed);
    // A live update brings a new reading in the same element.
    if (readings.get(clock)?.millis !== millis) readings.set(clock, { millis, at: Date.now() });
    const passed = Date.now() - readings.get(clock).at;
    const seconds = countsDown ? Math.ceil((millis - passed) / 1000) : Math.floor((millis + passed) / 1000);
    const text = duration(seconds);
    if (clock.textContent === text) return;
    clock.textContent = text;
    // The end of a probation changes the next step, but no event announces it.
    if (countsDown && seconds <= 0) document.getElementById("stream")?.dispatchEvent(new Event("changed"));
  }

  setInterval(() => document.querySelectorAll("[role=timer]").forEach(tick), 250);
})();
