/** A question, and its table: how the machines agree, what may happen, and what comes of it. */
import {
  capitalized,
  costs,
  hasFaults,
  isBrief,
  type Lesson,
  lessons,
  Play,
  type Protocol,
  stepsText,
} from '@synod/cli/lab'
import { type ReactNode, useContext, useMemo } from 'react'
import { lookOf } from '../../components/groups.tsx'
import { goTo, hashOf } from './address.ts'
import { BriefTable } from './brief-table.tsx'
import { Copy } from './copy.tsx'
import { sceneOf } from './diagram/scene.ts'
import { Thumbnail } from './diagram/thumbnail.tsx'
import { type Cell, type Findings, HostContext, useFindings } from './findings.ts'
import { ForReal } from './for-real.tsx'
import { Cross, ResultSign } from './signs.tsx'

interface Props {
  readonly lesson: Lesson
  readonly problem?: string
}

export function Questions({ lesson, problem }: Props): ReactNode {
  const findings = useFindings(lesson)
  const others = lessons.filter(one => one !== lesson)
  return (
    <div className="mx-auto max-w-[1280px] px-6 pb-12">
      {problem !== undefined && (
        <p role="alert" className="pt-3 text-warntext">
          {problem}
        </p>
      )}
      <Question lesson={lesson} findings={findings} />
      <div className="mt-10 grid gap-8 min-[700px]:grid-cols-2 min-[1000px]:grid-cols-5">
        {others.map(one => (
          <Card key={one.name} lesson={one} />
        ))}
      </div>
    </div>
  )
}

const columns = 'min-[1000px]:grid min-[1000px]:grid-cols-[236px_222px_minmax(0,1fr)_minmax(0,1fr)_190px]'

interface QuestionProps {
  readonly lesson: Lesson
  readonly findings: Findings
}

function Question({ lesson, findings }: QuestionProps): ReactNode {
  const { statement, question, story } = lesson
  return (
    <section aria-label={statement}>
      <h1 className="pt-4 text-verdict">{statement}</h1>
      <p className="mt-1.5 text-figure text-ink2 font-normal">
        <Story story={story} /> {hasFaults(lesson) && 'Machines can crash, and messages can be delayed. '}
        {question}
      </p>
      {isBrief(lesson) ? <BriefTable {...{ lesson, findings }} /> : <Table {...{ lesson, findings }} />}
      <p className="mt-3 text-ink2">
        These results come from bounded model checking in your browser. A check mark means that no violation
        was found in the explored states; it is not a proof. In parentheses, the search was cut off at the
        named bound and is inconclusive beyond it.
      </p>
      <ForReal lesson={lesson} />
    </section>
  )
}

function Table({ lesson, findings }: QuestionProps): ReactNode {
  const { name, protocols, troubles, example, overTime } = lesson
  const { command } = useContext(HostContext)
  const first = firstDoor(lesson, findings)
  return (
    <>
      <div className={`mt-6 border-rule2 border-b pb-2 font-semibold max-[1000px]:hidden ${columns}`}>
        <span className="font-normal text-ink3">Protocol</span>
        <span>Without faults</span>
        {Object.values(troubles).map(({ title, term }) => (
          <span key={title}>
            {capitalized(title)} <span className="font-normal text-ink3">{term}</span>
          </span>
        ))}
        {overTime && (
          <span>
            Locks held <span className="font-normal text-ink3">at most</span>
          </span>
        )}
      </div>
      {Object.entries(protocols).map(([key, protocol]) => (
        <Row key={key} {...{ lesson, protocol, findings, first }} name={key} />
      ))}
      {example !== undefined && (
        <div className={`items-baseline border-rule border-b py-4 ${columns}`}>
          <h2 className="font-semibold text-lead">Your protocol</h2>
          <p className="col-span-4 text-ink2">
            Start with <Copy text={`${command} lab ${name} --init mine.ts`} />, then model-check it:{' '}
            <Copy text={`${command} lab ${name} --protocol mine.ts`} />
          </p>
        </div>
      )}
    </>
  )
}

/** Another lesson, with its first trouble. */
function Card({ lesson }: { readonly lesson: Lesson }): ReactNode {
  const harm = firstDoor(lesson, useFindings(lesson))?.harm
  const { statement, story } = lesson
  return (
    <section className="border-rule border-l pl-5" aria-label={statement}>
      <h2 className="font-semibold">{statement}</h2>
      <p className="mt-0.5 text-ink2">
        <Story story={story} />
      </p>
      <a href={hashOf(lesson)} className="mt-1.5 flex items-baseline gap-2">
        {harm !== undefined && <Cross />}
        <span className="underline">
          {harm === undefined
            ? 'What can go wrong?'
            : `${capitalized(harm.words)}, in ${stepsText(harm.steps)}`}
        </span>
      </a>
    </section>
  )
}

/** Each machine in its colour, with its part. */
function Story({ story }: Pick<Lesson, 'story'>): ReactNode {
  if (typeof story === 'string') return story
  const all = Object.entries(story)
  return all.map(([name, part], place) => (
    <span key={name}>
      {place === 0 ? 'The ' : 'the '}
      <b className="font-semibold" style={{ color: lookOf(place).colour }}>
        {name}
      </b>{' '}
      {part}
      {place === all.length - 1 ? '.' : ', '}
    </span>
  ))
}

/** The first trouble of the table: only this one is filled with ink. */
function firstDoor({ protocols, troubles }: Lesson, findings: Findings): Cell | undefined {
  for (const protocol of Object.keys(protocols)) {
    for (const trouble of Object.keys(troubles)) {
      const cell = findings.cell(protocol, trouble)
      if (cell?.harm !== undefined) return cell
    }
  }
  return undefined
}

interface RowProps extends QuestionProps {
  readonly name: string
  readonly protocol: Protocol
  readonly first: Cell | undefined
}

function Row({ lesson, name, protocol, findings, first }: RowProps): ReactNode {
  return (
    <div className={`gap-y-4 border-rule border-b py-4 max-[1000px]:flex max-[1000px]:flex-col ${columns}`}>
      <div className="pr-4">
        <h2 className="font-semibold text-lead">{protocol.title}</h2>
        {protocol.summary.split(/(?<=\.) /).map(sentence => (
          <p key={sentence} className="text-ink2">
            {sentence}
          </p>
        ))}
      </div>
      <Well lesson={lesson} protocol={protocol} />
      {Object.keys(lesson.troubles).map(trouble => {
        const cell = findings.cell(name, trouble)
        return (
          <CellView
            key={trouble}
            {...{ lesson, name, trouble, cell }}
            isFirst={cell !== undefined && cell === first}
          />
        )
      })}
      {lesson.overTime && <Held lesson={lesson} name={name} findings={findings} />}
    </div>
  )
}

function Well({ lesson, protocol }: Pick<RowProps, 'lesson' | 'protocol'>): ReactNode {
  const { way, messages, diskWrites } = useMemo(() => costs(lesson, protocol.type), [lesson, protocol])
  const scene = sceneOf(lesson, protocol.type, way)
  return (
    <div>
      <span className="text-ink2 min-[1000px]:hidden">Without faults: </span>
      <div className="max-[1000px]:my-2">
        <Thumbnail scene={scene} width={190} />
      </div>
      {hasFaults(lesson) && (
        <p className="mt-2 text-ink2">
          {messages} messages, {diskWrites} disk writes
        </p>
      )}
    </div>
  )
}

interface CellProps {
  readonly lesson: Lesson
  readonly name: string
  readonly trouble: string
  readonly cell: Cell | undefined
  readonly isFirst: boolean
}

function CellView({ lesson, name, trouble, cell, isFirst }: CellProps): ReactNode {
  const description = lesson.troubles[trouble]
  const heading = <span className="text-ink2 min-[1000px]:hidden">When {description?.title}: </span>
  if (cell?.harm !== undefined) {
    return (
      <div className="pr-6">
        {heading}
        <Door {...{ lesson, name, trouble }} harm={cell.harm} isFirst={isFirst} />
      </div>
    )
  }
  if (cell?.result === undefined) {
    return (
      <p className="text-ink3">
        {heading}
        {cell === undefined ? 'searching' : `${situations(cell.states)} so far`}
      </p>
    )
  }
  return (
    <div className="pr-6">
      {heading}
      <p className="flex items-baseline gap-2 font-semibold">
        <ResultSign result={cell.result} />{' '}
        {cell.result === 'complete' ? capitalized(description?.fine ?? '') : 'No violation found'}
      </p>
      <p className="mt-0.5 pl-[22px] text-ink2">{coverageText(cell)}</p>
      <a
        href={hashOf(lesson, name, trouble)}
        className="ml-[22px] mt-1 inline-block text-ink2 underline hover:text-ink"
      >
        Try to break it
      </a>
    </div>
  )
}

interface DoorProps extends Omit<CellProps, 'cell'> {
  readonly harm: NonNullable<Cell['harm']>
}

/** The whole run as a picture, its harm, and the way in. */
function Door({ lesson, name, trouble, harm, isFirst }: DoorProps): ReactNode {
  const scene = useMemo(() => {
    const [protocol, kind] = [lesson.protocols[name], lesson.troubles[trouble]]
    if (protocol === undefined || kind === undefined) return undefined
    const way = new Play(lesson, protocol.type, kind).at(harm.taken)?.way ?? []
    return sceneOf(lesson, protocol.type, way)
  }, [lesson, name, trouble, harm])
  const look = isFirst ? 'bg-ink border-ink text-paper' : 'border-edge hover:border-ink'
  return (
    <>
      {scene && <Thumbnail scene={scene} width={260} />}
      <p className="mt-2 flex items-baseline gap-2 font-semibold">
        <Cross /> {capitalized(harm.words)}
      </p>
      <button
        type="button"
        data-door
        className={`mt-1.5 ml-[22px] h-[26px] rounded-control border px-3 font-medium max-[700px]:h-11 ${look}`}
        onClick={() => goTo(hashOf(lesson, name, trouble, harm.taken.slice(0, 1)))}
      >
        Counterexample, {stepsText(harm.steps)}
      </button>
    </>
  )
}

function Held({ lesson, name, findings }: QuestionProps & { readonly name: string }): ReactNode {
  const longest = (protocol: string) => {
    const all = findings.trial(protocol, 'shop')?.purchases.map(({ heldMs = 0 }) => heldMs)
    return all && Math.max(...all) / 1_000
  }
  const names = Object.keys(lesson.protocols)
  const seconds = longest(name)
  if (seconds === undefined) return <p className="text-ink3">measuring</p>
  const maxSeconds = Math.max(...names.map(one => longest(one) ?? 0))
  return (
    <div>
      <span className="text-ink2 min-[1000px]:hidden">Longest lock: </span>
      <p>
        <span className="text-figure">{seconds.toFixed(1)}</span> <span className="text-ink2">s</span>
      </p>
      <div className="h-[5px] bg-rule2" style={{ width: `${(seconds / maxSeconds) * 100}%` }} />
      {name === names[0] && <p className="mt-1.5 text-ink2 text-label">while a machine is down for 20 s</p>}
      {name === names.at(-1) && (
        <a href={hashOf(lesson, 'time')} className="mt-1.5 inline-block text-ink2 underline hover:text-ink">
          All 100 purchases, over time
        </a>
      )}
    </div>
  )
}

function coverageText({ result, bound, states }: Cell): string {
  if (result === 'complete') return `in all ${situations(states)}`
  return result === 'bounded' ? `up to ${bound}` : `inconclusive: ${bound} after ${situations(states)}`
}

function situations(count: number): string {
  return `${count.toLocaleString('en')} states`
}
