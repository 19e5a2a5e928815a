/** The same 100 purchases under each protocol: each is a mark, as long as something is held back for it. */
import type { Lesson, Purchase, Trial } from '@synod/cli/lab'
import type { ReactNode } from 'react'
import { useSize } from '../../hooks/size.ts'
import { useFindings } from './findings.ts'
import { ForReal } from './for-real.tsx'

const aways = { shop: 'the shop is down', stock: 'the stock is unreachable' } as const
const height = 190
const top = 26
const endMs = 42_000

export function OverTime({ lesson }: { readonly lesson: Lesson }): ReactNode {
  const findings = useFindings(lesson)
  const first = Object.keys(lesson.protocols)[0] ?? ''
  const quick = (findings.trial(first, 'shop')?.purchases ?? []).flatMap(({ heldMs = longMs }) =>
    heldMs < longMs ? [Math.round(heldMs)] : [],
  )
  return (
    <div className="mx-auto max-w-[1280px] px-6 pb-12">
      <h1 className="pt-4 text-title">
        The same 100 purchases <span className="font-normal text-ink2">while a machine is down for 20 s</span>
      </h1>
      <p className="mt-1 text-ink2">
        Each bar is a purchase, earliest at the top. Its length shows how long goods or money stay locked
        {quick.length > 0 && `: ${Math.min(...quick)} to ${Math.max(...quick)} ms without faults`}.
      </p>
      {Object.entries(lesson.protocols).map(([name, { title }]) => (
        <section
          key={name}
          aria-label={title}
          className="border-rule border-b pt-4 min-[900px]:grid min-[900px]:grid-cols-[170px_1fr_1fr] min-[900px]:gap-x-9"
        >
          <h2 className="font-semibold text-lead">{title}</h2>
          {Object.entries(aways).map(([away, words]) => (
            <Purchases
              key={away}
              {...{ words, isFirst: name === first }}
              trial={findings.trial(name, away)}
            />
          ))}
        </section>
      ))}
      <ForReal lesson={lesson} />
    </div>
  )
}

interface PurchasesProps {
  readonly words: string
  /** It names the trouble, and the others below it do not repeat it. */
  readonly isFirst: boolean
  readonly trial: Trial | undefined
}

function Purchases({ words, isFirst, trial }: PurchasesProps): ReactNode {
  const [follow, { width }] = useSize()
  const xOf = (ms: number) => (ms / endMs) * width
  const yOf = (place: number) => top + (place / 100) * (height - top - 24)
  const notes = trial === undefined ? [] : notesOf(trial.purchases)
  const isGap = trial?.purchases.some(({ outcome }) => outcome === 'not begun')
  return (
    <figure ref={follow} className="relative" style={{ height }}>
      <figcaption className="sr-only">{`While ${words}: ${notes.map(({ text }) => text).join('; ')}`}</figcaption>
      {trial && (
        <>
          <svg width={width} height={height} className="absolute" aria-hidden="true">
            <path d={`M${xOf(trial.fromMs)} 18H${xOf(trial.toMs)}`} stroke="var(--ink2)" strokeWidth="1.5" />
            <path
              d={`M${xOf(trial.fromMs)} 18V${height - 20}M${xOf(trial.toMs)} 18V${height - 20}`}
              stroke="var(--rule2)"
              strokeDasharray="1 3"
            />
            {trial.purchases.map(({ atMs, heldMs, outcome }, place) =>
              heldMs === undefined ? null : (
                <path
                  key={atMs}
                  d={`M${xOf(atMs)} ${yOf(place)}H${outcome === 'half paid' ? width : Math.max(xOf(atMs + heldMs), xOf(atMs) + 3)}`}
                  stroke={
                    outcome === 'half paid'
                      ? 'var(--bad)'
                      : heldMs > longMs && heldMs < 5 * longMs
                        ? 'var(--edge)'
                        : 'var(--ink)'
                  }
                  strokeWidth={outcome === 'half paid' || heldMs > 5 * longMs ? 2.5 : 1.5}
                />
              ),
            )}
            <path d={`M0 ${height - 20}H${width}`} stroke="var(--rule2)" />
            {[0, 10, 20, 30, 40].map(second => (
              <text
                key={second}
                x={xOf(second * 1_000)}
                y={height - 5}
                textAnchor={second === 0 ? 'start' : 'middle'}
                className="fill-ink2 text-label"
              >
                {second} s
              </text>
            ))}
          </svg>
          <span
            className={`absolute top-0 font-semibold text-label ${isFirst ? '' : 'min-[900px]:hidden'}`}
            style={{ left: xOf(trial.fromMs) }}
          >
            {words}
          </span>
          <div
            className="absolute text-label"
            style={
              isGap ? { left: xOf(11_000), top: yOf(27) } : { right: 0, top: yOf(27), width: xOf(17_000) }
            }
          >
            {notes.map(({ text, isBad }) => (
              <p key={text} className={isBad ? 'font-semibold text-bad' : 'text-ink2'}>
                {text}
              </p>
            ))}
            {isGap && <p className="text-ink3">no purchases until it recovers</p>}
          </div>
        </>
      )}
    </figure>
  )
}

/** From here on, people notice. */
const longMs = 500

/** `1 purchase holds something for 21 s, and is cancelled`. */
function notesOf(
  purchases: readonly Purchase[],
): readonly { readonly text: string; readonly isBad: boolean }[] {
  const halves = purchases.filter(({ outcome }) => outcome === 'half paid').length
  const counts = new Map<number, number>()
  for (const { heldMs = 0, outcome } of purchases) {
    const seconds = Math.round(heldMs / 1_000)
    if (heldMs > longMs && outcome !== 'half paid') counts.set(seconds, (counts.get(seconds) ?? 0) + 1)
  }
  const held = [...counts].map(([seconds, count]) => ({
    text: `${count} ${count === 1 ? 'holds' : 'hold'} locks for ${seconds} s`,
    isBad: false,
  }))
  const half = { text: `${halves} ${halves === 1 ? 'stays' : 'stay'} partially committed`, isBad: true }
  return halves === 0 ? held : [half, ...held]
}
