// Returns a description of each piece of text that overlaps another or is clipped.
async (everyView) => {
  const SLACK = 1.5; // pixels; glyph boxes of adjacent lines may touch
  const REGIONS = "#headline > section > div, #headline > :not(section), .toolbar, #lanes, #rows, #tabs, #panel > div, footer, #report";
  const BOXES = ".label, .lane, .node, .title, td, th, dt, dd, button, .badge, .tag";
  const problems = [];
  const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > SLACK
    && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 2 * SLACK;
  const inside = (a, b) => a.left >= b.left - SLACK && a.right <= b.right + SLACK
    && a.top >= b.top - 2 * SLACK && a.bottom <= b.bottom + 2 * SLACK;

  function checkRegion(region) {
    const bounds = region.getBoundingClientRect(), pieces = [], range = document.createRange();
    const walker = document.createTreeWalker(region, NodeFilter.SHOW_TEXT);
    for (let node = walker.nextNode(); node; node = walker.nextNode()) {
      const parent = node.parentElement, text = node.data.trim();
      if (!text || parent.closest(".unseen") || !parent.checkVisibility()) continue;
      const box = parent.closest(BOXES)?.getBoundingClientRect() || bounds;
      range.selectNodeContents(node);
      // In preformatted text, spaces at the end of a wrapped line hang outside it.
      const hang = getComputedStyle(parent).whiteSpace === "pre-wrap" ? 8 : 0;
      for (const { left, right, top, bottom, width } of range.getClientRects()) {
        const rect = { left, right: right - hang, top, bottom };
        if (width < 1) continue;
        if (!inside(rect, bounds) || !inside(rect, box) || rect.right > innerWidth) problems.push(`clipped: ${text}`);
        pieces.push({ node, rect, text });
      }
    }
    pieces.sort((a, b) => a.rect.top - b.rect.top);
    pieces.forEach((one, at) => {
      for (let next = at + 1; next < pieces.length && pieces[next].rect.top < one.rect.bottom; next += 1) {
        const two = pieces[next];
        if (one.node !== two.node && overlap(one.rect, two.rect)) problems.push(`overlap: ${one.text} | ${two.text}`);
      }
    });
  }

  const check = (regions = REGIONS) => document.querySelectorAll(regions).forEach(checkRegion);
  check();
  if (document.documentElement.scrollWidth > innerWidth) problems.push("the page scrolls sideways");
  if (everyView) {
    document.getElementById("all").click();
    check("#lanes, #rows");
    document.querySelector("[aria-current] .toggle")?.click();
    check("#lanes, #rows");
    for (const { id } of document.querySelectorAll("[role=tab]")) {
      document.getElementById(id).click();
      for (let depth = 0; depth < 2; depth += 1) {
        for (const details of document.querySelectorAll("#panel details:not([open])")) {
          details.open = true;
          details.dispatchEvent(new Event("toggle"));
        }
      }
      check("#panel > div");
    }
  }
  return [...new Set(problems)];
}
