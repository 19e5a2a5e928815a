/** A run, step by step. The reader follows the shortest way to a trouble, or is the network and goes another way. */
import {
  hasFaults,
  isBrief,
  machineText,
  nameOf as messageName,
  Play,
  type Position,
  stepOn,
  stepsText,
} from '@synod/cli/lab'
import { type ReactNode, useMemo, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { Choice } from '../../components/sentence.tsx'
import { useKeys } from '../../keys/keys.ts'
import { goTo, hashOf } from './address.ts'
import { BriefTable } from './brief-table.tsx'
import { nameOf } from './choices.tsx'
import { Code } from './code.tsx'
import { Diagram } from './diagram/diagram.tsx'
import { Legend } from './diagram/legend.tsx'
import { sceneOf } from './diagram/scene.ts'
import { useFindings } from './findings.ts'
import { Knows } from './knows.tsx'
import { Narrative } from './narrative.tsx'
import { remember } from './record.ts'
import { Results, type RunProps } from './results.tsx'

export function Steps(place: RunProps['place']): ReactNode {
  const { lesson, protocol: name, trouble: kind, taken } = place
  const protocol = lesson.protocols[name]
  const trouble = lesson.troubles[kind]
  const play = useMemo(
    () => protocol && trouble && new Play(lesson, protocol.type, trouble),
    [lesson, protocol, trouble],
  )
  const position = play?.at(taken)
  if (protocol === undefined || trouble === undefined || play === undefined || position === undefined) {
    return (
      <p role="alert" className="px-6 pt-6">
        This link contains an invalid sequence of steps.{' '}
        <a href={hashOf(lesson, name, kind)} className="underline">
          Start from the beginning
        </a>
      </p>
    )
  }
  return <Stepped {...{ place, protocol, play, position }} />
}

function Stepped(run: RunProps): ReactNode {
  const { place, protocol, play, position } = run
  const { lesson, protocol: name, trouble: kind, taken, isOld } = place
  const { way, choices, isOver } = position
  const findings = useFindings(lesson)
  const cell = findings.cell(name, kind)
  const harm = cell?.harm
  const story = lesson.troubles[kind]?.story
  const [isListed, list] = useState(false)
  // A link may lead along the shortest way, which is not known before the search is over.
  const [linked] = useState(taken)
  const isOwn = linked.length === 0 || taken.join() !== linked.join()
  const scene = sceneOf(lesson, protocol.type, way, way[0]?.before ?? position.world)
  const isGuided = harm !== undefined && taken.every((number, at) => number === harm.taken[at])
  const whole = useMemo(
    () => harm && sceneOf(lesson, protocol.type, play.at(harm.taken)?.way ?? []),
    [lesson, play, harm, protocol],
  )
  const next = isGuided ? harm.taken[taken.length] : undefined
  const go = (to: readonly number[]) => goTo(hashOf(lesson, name, kind, to), true)
  const take = (number: number) => {
    list(false)
    const after = play.at([...taken, number])
    if (after?.harm !== undefined) remember(lesson, name, kind, after.steps)
    go([...taken, number])
  }
  const back = () => taken.length > 0 && go(taken.slice(0, -1))
  const forth = () => next !== undefined && take(next)
  useKeys([
    { key: 'ArrowRight', words: 'next step', act: forth },
    { key: 'ArrowLeft', words: 'step back', act: back },
    { key: 'ArrowDown', words: 'next choice', act: () => focusChoice(1) },
    { key: 'ArrowUp', words: 'previous choice', act: () => focusChoice(-1) },
    { key: 'Home', words: 'first step', act: () => go([]) },
    { key: 'End', words: 'last step', act: () => isGuided && go(harm.taken) },
    { key: 'c', words: 'copy the link', act: () => void navigator.clipboard?.writeText(location.href) },
    { key: 'Escape', words: 'back to the table', act: () => goTo(hashOf(lesson)) },
  ])
  const ends = lesson.machinesOf(protocol.type).map(machine => {
    const step = stepOn(lesson, position.world, protocol.type, machine)
    return step === undefined ? 'crashed' : lesson.endOf(machine, step)
  })
  const isDone = isOver || position.harm !== undefined
  return (
    <div className="mx-auto max-w-[1280px] px-6 pb-24">
      {isOld && (
        <p role="alert" className="pt-3 text-warntext">
          This link is from another version of the lesson; its steps have changed. Starting from the first
          step.
        </p>
      )}
      {isBrief(lesson) && (
        <div className="mb-4 border-ink border-b-2 pb-4 max-[1000px]:hidden">
          <BriefTable lesson={lesson} findings={findings} chosen={{ protocol: name, trouble: kind }} />
        </div>
      )}
      <div className="flex flex-wrap items-center gap-x-6 gap-y-2 pt-4">
        <h1 className="text-sentence">
          {!isGuided && (isOwn || cell?.result !== undefined) && <Lead {...position} />}
          <Choice
            label="Protocol"
            value={name}
            options={Object.entries(lesson.protocols).map(([value, { title }]) => ({ value, words: title }))}
            choose={value => goTo(hashOf(lesson, value, kind))}
          />{' '}
          when{' '}
          <Choice
            label={hasFaults(lesson) ? 'Failure model' : 'Workload'}
            value={kind}
            options={Object.entries(lesson.troubles).map(([value, { title }]) => ({ value, words: title }))}
            choose={value => goTo(hashOf(lesson, name, value))}
          />
          {isGuided && `: ${harm.words}, in ${stepsText(harm.steps)}`}
        </h1>
        <div className="ml-auto flex gap-2 max-[700px]:hidden">
          <Button onClick={back} disabled={taken.length === 0}>
            Back <Key name="←" />
          </Button>
          {isDone || next === undefined ? (
            <Button onClick={() => go([])} disabled={taken.length === 0}>
              Start again
            </Button>
          ) : (
            <Button kind="main" onClick={forth}>
              Next step <Key name="→" />
            </Button>
          )}
          {isDone && <Other {...run} />}
        </div>
      </div>
      {story !== undefined && <p className="mt-1 text-ink2">{story}</p>}
      <div className="mt-2 grid grid-cols-1 gap-x-12 min-[1100px]:grid-cols-[minmax(0,804px)_minmax(0,1fr)]">
        <div className="min-w-0">
          <Diagram
            {...position}
            {...{ lesson, scene, next, take, ends }}
            whole={isGuided ? whole : undefined}
          />
          <div className="mt-5 grid gap-x-8 gap-y-6 min-[700px]:grid-cols-[minmax(0,1fr)_250px]">
            <Narrative {...position} />
            {hasFaults(lesson) && protocol.file !== undefined && (
              <Knows lesson={lesson} type={protocol.type} world={position.world} />
            )}
          </div>
        </div>
        <div className="min-w-0 max-[1100px]:mt-8 min-[1100px]:border-rule min-[1100px]:border-l min-[1100px]:pl-6">
          {isDone && <Results {...run} />}
          <Code protocol={protocol} move={way.at(-1)} isFolded={isDone} />
          <Legend />
        </div>
      </div>
      <div className="fixed inset-x-0 bottom-0 z-10 border-rule border-t bg-paper p-4 min-[700px]:hidden">
        {isListed && (
          <ul className="mb-3 max-h-[50vh] overflow-y-auto">
            {choices.map((choice, number) => (
              <li key={nameOf(choice, scene)} className="border-rule border-b">
                <button
                  type="button"
                  className="min-h-11 w-full py-2 text-left text-lead"
                  onClick={() => take(number)}
                >
                  {choice.kind === 'arrives'
                    ? `“${messageName(choice.flight)}” arrives at ${machineText(choice.machine)}`
                    : nameOf(choice, scene)}
                </button>
              </li>
            ))}
          </ul>
        )}
        <div className="flex gap-2">
          <Button className="h-11! flex-1 text-lead" onClick={back} disabled={taken.length === 0}>
            Back
          </Button>
          {!isDone && (
            <Button
              className="h-11! flex-1 text-lead"
              aria-expanded={isListed}
              onClick={() => list(!isListed)}
            >
              Other choices
            </Button>
          )}
          {next !== undefined && (
            <Button kind="main" className="h-11! flex-1 text-lead" onClick={forth}>
              Next step
            </Button>
          )}
          {isDone && <Other {...run} />}
        </div>
      </div>
    </div>
  )
}

function Lead({ harm, isOver, way, steps }: Position): ReactNode {
  const hasDied = way.some(({ step }) => step.kind === 'leave')
  const words =
    harm !== undefined
      ? `You broke it in ${stepsText(steps)}${hasDied ? ' and a crash' : ''}.`
      : isOver
        ? 'You did not break it.'
        : steps === 0
          ? 'Break it if you can:'
          : `Your run, step ${steps}.`
  return <b className="mr-2 font-semibold text-title">{words}</b>
}

/** Who could not break a protocol tries another trouble, where it breaks; then the next protocol. */
function Other({ place: { lesson, protocol: name, trouble: kind }, position }: RunProps): ReactNode {
  const findings = useFindings(lesson)
  const worse = Object.keys(lesson.troubles).find(one => findings.cell(name, one)?.harm !== undefined)
  const names = Object.keys(lesson.protocols)
  const next = names[names.indexOf(name) + 1]
  const [protocol, trouble, words] =
    position.harm === undefined && worse !== undefined && worse !== kind
      ? [name, worse, `And when ${lesson.troubles[worse]?.title}?`]
      : [next, kind, `Next: ${lesson.protocols[next ?? '']?.title}`]
  if (protocol === undefined) return null
  return (
    <Button
      kind="main"
      className="max-[700px]:h-11! max-[700px]:flex-1"
      onClick={() => goTo(hashOf(lesson, protocol, trouble))}
    >
      {words}
    </Button>
  )
}

function Key({ name }: { readonly name: string }): ReactNode {
  return <kbd className="ml-1.5 rounded-node border border-current px-1 font-code">{name}</kbd>
}

function focusChoice(by: number): void {
  const all = [...document.querySelectorAll<HTMLElement>('[data-choice]')]
  const place = all.findIndex(one => one.matches(':focus'))
  all[(place + by + all.length) % all.length]?.focus()
}
