/** What became of a dead leader's groups, to look at from close, and to show to others. */
import { hasShop } from '@synod/cli/overview'
import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import type { PastView } from '../../../../server/history/past.view.ts'
import { timeOfDay } from '../../../components/numbers.ts'
import { useReport } from '../../../components/report.tsx'
import { useView } from '../../../feed/index.ts'
import { addressOf } from '../../../feed/root.ts'
import { closeTo, costWords, type Death, deathWords } from './deaths.ts'

interface Props {
  readonly death: Death
  readonly past: PastView
}

const action = 'underline underline-offset-2 hover:text-ink'

export function DeathLine({ death, past }: Props): ReactNode {
  const report = useReport()
  const { value: overview } = useView('overview')
  const [copied, setCopied] = useState(false)
  const words = deathWords(death)
  const incident = useView('incidents', { at: death.fromMs }).value?.selected
  const isShop = overview !== undefined && hasShop(overview)
  const cost = costWords(death, incident, overview?.proof, isShop)
  // A browser offers it only to pages that came safely.
  const { clipboard } = navigator as { readonly clipboard?: Clipboard }
  const save = async () => {
    const { savePicture } = await import('./picture.ts')
    await savePicture({ death, past, words, cost, cluster: overview?.cluster ?? '' })
  }
  return (
    <article aria-label={words} className="flex gap-3 bg-wash py-1.5">
      <time className="w-14 shrink-0 text-ink2" dateTime={new Date(death.fromMs).toISOString()}>
        {timeOfDay(death.fromMs)}
      </time>
      <div className="min-w-0 pl-[26px]">
        <p className="font-semibold">{words}</p>
        <p className="text-ink2">{cost}</p>
        <p className="mt-0.5 flex flex-wrap gap-x-4 gap-y-2 text-ink2">
          <Link to="/incidents" search={{ incident: Math.ceil(death.fromMs) }} className={action}>
            Open incident
          </Link>
          <Link to="/score" search={closeTo(death)} className={action}>
            Inspect failover
          </Link>
          {clipboard !== undefined && (
            <button
              type="button"
              className={action}
              onClick={() =>
                report(async () => {
                  const { from, to } = closeTo(death)
                  await clipboard.writeText(addressOf(`/score?from=${from}&to=${to}`).href)
                  setCopied(true)
                })
              }
            >
              <span aria-live="polite">{copied ? 'Copied' : 'Copy link'}</span>
            </button>
          )}
          <button type="button" className={action} onClick={() => report(save)}>
            Save image
          </button>
        </p>
      </div>
    </article>
  )
}
