/**
 * A double click or a held Enter key causes at most one action. Disabling a control would not suffice: after the response,
 * the second click finds it enabled again, or finds another control in its place. Paging and zooming still repeat.
 */
let hasActed = false

export function noteAction(): void {
  hasActed = true
}

/** Call once. */
export function ignoreRepeatedActions(target: Document): void {
  const filter = (event: Event, isRepeat: boolean): void => {
    hasActed &&= isRepeat
    if (!hasActed) return
    event.preventDefault()
    event.stopPropagation()
  }
  target.addEventListener('click', event => filter(event, event.detail > 1), true)
  target.addEventListener('keydown', event => filter(event, event.repeat && event.key === 'Enter'), true)
}
