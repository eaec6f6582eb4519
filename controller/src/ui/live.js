// Keeps the page current, and copies commands. The page is complete without this.
"use strict";

const main = document.querySelector("main");
const live = document.getElementById("live");
// The controller sends at least every 20 seconds.
const LONGEST_SILENCE = 45000;
let source, silence;

// Changes only what differs, so that selections, focus, typed filters and opened details stay.
function update(shown, wanted) {
  const children = [...wanted.childNodes];
  children.forEach((child, place) => {
    const own = shown.childNodes[place];
    if (!own) return shown.append(child);
    if (own.nodeName !== child.nodeName) return own.replaceWith(child);
    if (own.isEqualNode(child)) return;
    if (own.nodeType !== Node.ELEMENT_NODE) return void (own.nodeValue = child.nodeValue);
    for (const name of new Set([...own.getAttributeNames(), ...child.getAttributeNames()])) {
      if (name === "open") continue;
      if (child.hasAttribute(name)) own.setAttribute(name, child.getAttribute(name));
      else own.removeAttribute(name);
    }
    update(own, child);
  });
  while (shown.childNodes.length > children.length) shown.lastChild.remove();
}

// Adds the browser's time zone to the times, which are in UTC.
function withLocalTimes(content) {
  for (const time of content.querySelectorAll("time")) {
    const date = new Date(time.dateTime);
    time.title = `${date.toLocaleString()} local time`;
    if (time.closest("footer") && date.getTimezoneOffset() !== 0) time.after(` (${date.toLocaleTimeString()} local time)`);
  }
  return content;
}

function say(tone, text) {
  live.className = "badge " + tone;
  if (live.textContent !== text) live.textContent = text;
  document.body.classList.toggle("stale", tone === "bad");
}

function retryAfter(time) {
  clearTimeout(silence);
  silence = setTimeout(() => { lost(); connect(); }, time);
}

function lost() {
  say("bad", "Not live: this page may be out of date");
}

function connect() {
  source?.close();
  clearTimeout(silence);
  // Browsers have six connections for all tabs of a site.
  if (document.hidden) return say("empty", "Paused");
  source = new EventSource(location.pathname + location.search);
  retryAfter(LONGEST_SILENCE);
  source.onmessage = (event) => {
    update(main, withLocalTimes(new DOMParser().parseFromString(event.data, "text/html").body));
    say("good", "Live");
    retryAfter(LONGEST_SILENCE);
  };
  source.onerror = () => {
    source.close();
    lost();
    retryAfter(3000);
  };
}

document.addEventListener("visibilitychange", connect);
connect();

if (navigator.clipboard) document.body.classList.add("copies");
main.addEventListener("click", async ({ target }) => {
  if (!target.matches(".command button")) return;
  const copied = navigator.clipboard.writeText(target.previousElementSibling.textContent);
  target.textContent = await copied.then(() => "Copied", () => "Not copied");
});
