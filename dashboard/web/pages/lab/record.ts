/** In how few steps this reader has broken each protocol. It stays in this browser. */
import type { Lesson } from '@synod/cli/lab'

function keyOf({ name, version }: Lesson, protocol: string, trouble: string): string {
  return `synod.lab.${name}@${version}/${protocol}/${trouble}`
}

export function fewest(lesson: Lesson, protocol: string, trouble: string): number | undefined {
  const saved = Number(localStorage.getItem(keyOf(lesson, protocol, trouble)) ?? 0)
  return saved > 0 ? saved : undefined
}

export function remember(lesson: Lesson, protocol: string, trouble: string, steps: number): void {
  const before = fewest(lesson, protocol, trouble) ?? Number.POSITIVE_INFINITY
  if (steps < before) localStorage.setItem(keyOf(lesson, protocol, trouble), String(steps))
}
