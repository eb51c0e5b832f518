'use strict';
(() => {
  const day = (at) => new Date(at.getFullYear(), at.getMonth(), at.getDate());
  const format = (options) => new Intl.DateTimeFormat('en-GB', options);
  const clock = format({ hour: '2-digit', minute: '2-digit' });
  const seconds = format({ hour: '2-digit', minute: '2-digit', second: '2-digit' });
  const weekday = format({ weekday: 'long' });
  const date = format({ day: 'numeric', month: 'short', year: 'numeric' });
  const near = new Intl.RelativeTimeFormat('en', { numeric: 'auto' });

  const dayName = (at) => {
    const days = Math.round((day(at) - day(new Date())) / 864e5);
    if (Math.abs(days) < 2) return near.format(days, 'day');
    return days < 0 && days > -7 ? weekday.format(at) : date.format(at);
  };

  // Times in the reader's zone. The text of the page, in UTC, stays as a tooltip, and beside "as of".
  const showTimes = (root) => {
    for (const time of root.querySelectorAll('time[datetime]')) {
      const at = new Date(time.dateTime);
      const now = time.closest('.asof') !== null;
      time.title = time.textContent;
      time.textContent = `${dayName(at)}, ${(now ? seconds : clock).format(at)}`;
      if (now) time.after(` (${time.dateTime.slice(11, 16)} UTC)`);
    }
  };

  const addButtons = (root) => {
    for (const box of root.querySelectorAll('.cmd')) {
      const button = document.createElement('button');
      button.type = 'button';
      button.textContent = 'Copy';
      button.setAttribute('aria-label', 'Copy the command');
      button.addEventListener('click', async () => {
        const code = box.querySelector('code');
        try {
          await navigator.clipboard.writeText(code.textContent.trim());
          button.textContent = 'Copied';
        } catch {
          getSelection().selectAllChildren(code);
          button.textContent = 'Selected';
        }
        setTimeout(() => { button.textContent = 'Copy'; }, 1500);
      });
      box.append(button);
    }
  };

  const prepare = (root) => { showTimes(root); addButtons(root); };
  prepare(document);

  // merge changes only the elements that differ. So focus, selection and scroll position survive.
  const shell = (element) => {
    const copy = element.cloneNode();
    copy.append(...[...element.childNodes].filter((n) => n.nodeType === Node.TEXT_NODE).map((n) => n.data));
    return copy;
  };
  const merge = (old, next) => {
    if (old.isEqualNode(next)) return;
    const parts = [...next.children];
    if (parts.length === 0 || parts.length !== old.children.length || !shell(old).isEqualNode(shell(next))) {
      old.replaceWith(next);
      return;
    }
    [...old.children].forEach((part, i) => merge(part, parts[i]));
  };

  const live = document.getElementById('live');
  const say = (text) => { if (live.textContent !== text) live.textContent = text; };
  let current = new Date(); // the last time at which the page was up to date
  let changed = false;
  // A change can be missed while the page is stopped. So only a refresh ends that state.
  let stale = false;
  const stopped = () => {
    stale = true;
    say(`This page stopped at ${clock.format(current)}. It retries automatically.`);
  };

  // A refresh could replace a form that the reader is filling in.
  const filling = () => document.querySelector('details[open] form, .do:focus-within') !== null ||
    [...document.querySelectorAll('.do input:not([type=hidden])')].some((field) => /** @type {HTMLInputElement} */ (field).value !== '');

  // refresh fetches the page after a change, but not all the time: in a busy cluster something always
  // changes, and a node has many readers. A slow node gets more time.
  const rest = 5000;
  const longestRest = 20000;
  const restFactor = 20;
  let notBefore = 0;
  const due = () => changed || stale || document.getElementById('gaps') !== null;
  const refresh = async () => {
    if (!due() || Date.now() < notBefore || !getSelection().isCollapsed || filling()) return;
    changed = false;
    notBefore = Infinity;
    const began = Date.now();
    try {
      const answer = await fetch(location.href);
      if (answer.status >= 500) throw new Error(answer.statusText);
      const next = new DOMParser().parseFromString(await answer.text(), 'text/html');
      const content = next.getElementById('content');
      prepare(content);
      merge(document.getElementById('content'), content);
      document.title = next.title;
      stale = false;
      current = new Date();
      say('');
    } catch {
      stopped();
    }
    notBefore = Date.now() + Math.min(longestRest, Math.max(rest, restFactor * (Date.now() - began)));
  };

  // The server sends an event every few seconds. A page in the background has no connection, since
  // browsers open only six to one address.
  const silence = 15000;
  const pause = 3000;
  let events;
  let timer;
  const connect = () => {
    clearTimeout(timer);
    events?.close();
    if (document.hidden) return;
    const again = (after) => { clearTimeout(timer); timer = setTimeout(() => { stopped(); connect(); }, after); };
    const upToDate = () => {
      again(silence);
      if (!stale && !changed) current = new Date();
      refresh();
    };
    events = new EventSource(document.body.dataset.events);
    events.addEventListener('same', upToDate);
    events.addEventListener('change', () => { changed = true; upToDate(); });
    events.addEventListener('silent', () => { again(silence); stopped(); });
    events.addEventListener('error', () => { events.close(); stopped(); again(pause); });
    again(silence);
  };

  // The server counts days in the zone that this cookie names. A page that used another one is fetched again, once.
  const zone = format({}).resolvedOptions().timeZone;
  const cookie = `tallyvault-zone=${zone}`;
  if (zone && !document.cookie.split('; ').includes(cookie)) {
    document.cookie = `${cookie}; path=/; max-age=31536000; samesite=lax`;
    changed = [...document.querySelectorAll('[data-zone]')].some((used) => used.getAttribute('data-zone') !== zone);
    refresh();
  }

  // Pages without "as of" show nothing that changes.
  if (document.querySelector('.asof')) {
    connect();
    document.addEventListener('visibilitychange', () => { changed = true; connect(); });
  }
})();
