import { afterEach, expect, test, vi } from 'vitest'

afterEach(() => void vi.unstubAllGlobals())

/** Returns whether the focus period outlasts `event`, on a platform with these globals. */
async function keepsFocus(globals: object, event = 'click'): Promise<boolean> {
  const window = new EventTarget()
  const all = { ...globals, addEventListener: window.addEventListener.bind(window) }
  for (const [name, value] of Object.entries(all)) vi.stubGlobal(name, value)
  vi.resetModules()
  const { tabs } = await import('./tabs.ts')
  const before = tabs.focusPeriod()
  window.dispatchEvent(new Event(event))
  return tabs.focusPeriod() === before
}

const location = { href: 'http://localhost/' }

test.each([
  ['a page with the focus', { location, document: { hasFocus: () => true } }, true],
  ['a page without it', { location, document: { hasFocus: () => false } }, false],
  ['a web worker, which shares the cookies of the tabs', { location, WorkerGlobalScope: Object }, false],
  ['a server', {}, true],
  ['a server with the API of a worker', { WorkerGlobalScope: Object }, true],
  ['a platform with an incomplete document', { location, document: {} }, true],
])('[LQ61] the focus of %s', async (_, globals, isKept) => {
  expect(await keepsFocus(globals)).toBe(isKept)
})

test.each(['blur', 'pagehide', 'visibilitychange'])('[LQ61] %s ends the focus period', async event => {
  expect(await keepsFocus({ location, document: { hasFocus: () => true } }, event)).toBe(false)
})

test('the channel between tabs does not keep Node.js alive', async () => {
  const ports = (): number => process.getActiveResourcesInfo().filter(name => name === 'MessagePort').length
  vi.stubGlobal('location', location)
  vi.resetModules()
  const { tabs } = await import('./tabs.ts')
  const before = ports()
  tabs.listen(() => {})()
  expect(ports()).toBe(before)
})
