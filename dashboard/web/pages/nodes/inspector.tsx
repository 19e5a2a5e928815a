/** One actor in full, at the right of the table. */
import { longWaitMs } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import type { ActorDetail, Message } from '../../../server/actors/actor.view.ts'
import { Explained } from '../../components/explained.tsx'
import { LiveOnly } from '../../components/live-only.tsx'
import { counted, digits, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useKeys } from '../../keys/keys.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

interface Props {
  readonly node: string
  readonly type: string
  readonly name: string
}

export function Inspector({ id, close }: { readonly id: string; readonly close: () => void }): ReactNode {
  const [node = '', type = '', ...rest] = id.split('/')
  const name = rest.join('/')
  useKeys([{ key: 'Escape', words: 'close the inspector', act: close }])
  const { isLive, query } = useTimeSelection()
  const news = useView('actor', { node, type, name, ...query })
  return (
    <section aria-label={`${type}/${name} on ${node}`} className="sticky top-3 flex flex-col gap-5">
      <div>
        <div className="flex items-baseline justify-between">
          <h2 className="font-semibold text-sentence">
            <Explained text={type} />
            <span className="font-normal text-ink2">/{name}</span> on {node}
          </h2>
          <button
            type="button"
            className="font-code text-ink2 hover:text-ink"
            aria-label="Close"
            onClick={close}
          >
            esc
          </button>
        </div>
        {news.value?.purpose !== undefined && <p>Responsible for {news.value.purpose}.</p>}
        {news.value !== undefined && <Sentence actor={news.value} />}
      </div>
      <ViewBoundary news={news} reading={`Loading from ${node}`} lines={12}>
        {actor => (
          <>
            <Messages actor={actor} />
            {isLive ? (
              <>
                <State actor={actor} />
                <Rows node={node} type={type} name={name} />
                <Timers actor={actor} />
              </>
            ) : (
              <LiveOnly title="Actor state is available only in the live view." />
            )}
          </>
        )}
      </ViewBoundary>
    </section>
  )
}

interface ActorProps {
  readonly actor: ActorDetail
}

function Sentence({ actor: { status, longestWaitMs, p99Ms, waiting, lastError } }: ActorProps): ReactNode {
  if (status !== 'running') {
    return (
      <p className="font-semibold text-bad">
        {status === 'stopped' ? 'Stopped' : 'Restarting'}: {lastError ?? 'unhandled error'}
      </p>
    )
  }
  if (longestWaitMs <= longWaitMs) return <p className="text-ink2">No significant queueing delay.</p>
  const why =
    p99Ms > longWaitMs / 2
      ? 'the actor processes messages slowly'
      : 'the node was busy, or waiting for disk I/O'
  return (
    <p className="text-warntext">
      A message waited {durationText(longestWaitMs)}: {why}.
      {waiting > 0 && ` ${counted(waiting, 'message')} currently queued.`}
    </p>
  )
}

function Messages({ actor: { messages } }: ActorProps): ReactNode {
  const maxMs = Math.max(1, ...messages.map(({ waitedMs = 0, tookMs }) => waitedMs + tookMs))
  return (
    <div>
      <Head title="Recent messages" aside="queue and processing time, ms" />
      {messages.length === 0 && <Empty title="No messages since the inspector was opened." />}
      <ul className="mt-1">
        {messages.map(message => (
          <MessageLine key={message.event} message={message} maxMs={maxMs} />
        ))}
      </ul>
    </div>
  )
}

const barWidth = 140

function MessageLine({ message, maxMs }: { readonly message: Message; readonly maxMs: number }): ReactNode {
  const { type, from, about, waitedMs = 0, tookMs } = message
  const totalMs = waitedMs + tookMs
  return (
    <li className="flex h-6 items-center gap-2">
      <span className="w-20 shrink-0 truncate has-[button]:overflow-visible" title={type}>
        <Explained text={type} />
      </span>
      <span className="w-6 shrink-0 text-ink2">{from}</span>
      <span className="w-24 truncate text-ink2">{about}</span>
      <span className="flex shrink-0" style={{ width: barWidth }}>
        <span className="h-2.5 bg-rule2" style={{ width: (waitedMs / maxMs) * (barWidth - 3) }} />
        <span className="h-2.5 min-w-[3px] bg-ink" style={{ width: (tookMs / maxMs) * (barWidth - 3) }} />
      </span>
      <span className={`ml-auto ${totalMs > longWaitMs ? 'font-semibold' : 'text-ink2'}`}>
        {digits(Number(totalMs.toFixed(1)))}
      </span>
    </li>
  )
}

function State({ actor: { state } }: ActorProps): ReactNode {
  const copy = () => {
    const lines = Object.entries(state).map(([name, value]) => `${name}: ${value}`)
    return navigator.clipboard.writeText(lines.join('\n'))
  }
  return (
    <div>
      <Head
        title="State"
        aside={
          <button
            type="button"
            className="underline underline-offset-2 hover:text-ink"
            onClick={() => void copy()}
          >
            copy
          </button>
        }
      />
      <dl className="mt-1.5 grid grid-cols-[112px_minmax(0,1fr)] font-code">
        {Object.entries(state).map(([name, value]) => (
          <div key={name} className="contents">
            <dt className="truncate text-ink2">{name}</dt>
            <dd className="truncate" title={value}>
              {value}
            </dd>
          </div>
        ))}
      </dl>
    </div>
  )
}

const shownRows = 4

function Rows(props: Props): ReactNode {
  const { value, problem } = useView('rows', props)
  if (value === undefined) return <p className="text-ink3">{problem ?? 'Loading stored rows'}</p>
  return (
    <div>
      <Head
        title={
          <>
            Stored rows{' '}
            <span className="ml-3 font-normal text-ink2">
              {value.count >= 10_000 ? 'more than 10,000' : digits(value.count)}
            </span>
          </>
        }
      />
      {value.count === 0 && <Empty title="This actor has no durable state." />}
      <dl className="mt-1.5 grid grid-cols-[160px_minmax(0,1fr)] font-code">
        {value.first.slice(0, shownRows).map(({ key, value }) => (
          <div key={key} className="contents">
            <dt className="truncate" title={key}>
              {key}
            </dt>
            <dd className="truncate text-ink2" title={value}>
              {value}
            </dd>
          </div>
        ))}
      </dl>
    </div>
  )
}

function Timers({ actor: { timers } }: ActorProps): ReactNode {
  const all = Object.entries(timers)
  return (
    <p>
      <span className="mr-4 font-semibold">Timers</span>
      <span className="text-ink2">
        {all.length === 0 ? 'none' : all.map(([name, ms]) => `${name} in ${durationText(ms)}`).join(', ')}
      </span>
    </p>
  )
}
