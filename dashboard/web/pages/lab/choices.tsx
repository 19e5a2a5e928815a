/** All that can happen next, each beside the machine that it happens to. */
import { type Choice, capitalized, machineText, nameOf as messageName } from '@synod/cli/lab'
import type { ReactNode } from 'react'
import { barHeight, type Geometry, rowY } from './diagram/geometry.ts'
import { isOpen, type Message, type Scene } from './diagram/scene.ts'

interface Props {
  readonly scene: Scene
  readonly geometry: Geometry
  readonly choices: readonly Choice[]
  /** The choice that leads on to the trouble. */
  readonly next: number | undefined
  readonly take: (choice: number) => void
}

export function Choices({ scene, geometry, choices, next, take }: Props): ReactNode {
  const rows = choices.flatMap((choice, number) => {
    if (choice.kind !== 'arrives') return []
    const message = scene.messages.find(one => isOpen(one) && one.flight.hash === choice.flight.hash)
    return message === undefined ? [] : [{ choice, number, message, y: rowY(geometry, message) }]
  })
  return (
    <>
      <div className="absolute top-0 left-3.5 whitespace-nowrap">
        <h2 className="font-semibold">What can happen next</h2>
        <p className="text-ink2">Choose the next event.</p>
      </div>
      {rows
        .toSorted((one, other) => one.y - other.y)
        .map(({ choice, number, message, y }) => (
          <Button key={number} {...{ number, next, take, y }} label={nameOf(choice, scene, message)}>
            <b className="font-semibold text-ink">{message.name}</b> from {senderOf(message, scene)}
            {message.sent < scene.columns - 1 && ' · late'}
          </Button>
        ))}
      {scene.lanes.map(({ machine }, place) => (
        <span
          key={machine}
          className="absolute left-2 flex gap-1"
          style={{ top: (geometry.lanes[place]?.y ?? 0) + barHeight / 2 - 12 }}
        >
          {choices.map((choice, number) =>
            choice.machine !== machine || rows.some(row => row.number === number) ? null : (
              <Button key={nameOf(choice, scene)} {...{ number, next, take }} label={nameOf(choice, scene)}>
                {choice.kind === 'arrives' ? messageName(choice.flight) : actionLabels[choice.kind]}
              </Button>
            ),
          )}
        </span>
      ))}
    </>
  )
}

const actionLabels = { 'waits no longer': 'times out', dies: 'crashes' } as const

function senderOf({ from }: Message, { lanes }: Scene): string {
  return machineText(lanes[from]?.machine ?? 'customer')
}

/** In full, for screen readers. */
export function nameOf(choice: Choice, scene: Scene, message?: Message): string {
  const machine = machineText(choice.machine)
  if (choice.kind !== 'arrives') return capitalized(`${machine} ${actionLabels[choice.kind]}`)
  if (message === undefined) return `A customer asks ${machine}: “${messageName(choice.flight)}”`
  const ago = scene.columns - message.sent
  const sent = ago === 0 ? 'just sent' : `sent ${ago} ${ago === 1 ? 'step' : 'steps'} ago`
  return `“${message.name}” from ${senderOf(message, scene)} arrives at ${machine}, ${sent}`
}

interface ButtonProps {
  readonly number: number
  readonly next: number | undefined
  readonly take: (choice: number) => void
  readonly label: string
  /** The middle of its row. Left out: it stands in a line of others. */
  readonly y?: number
  readonly children: ReactNode
}

function Button({ number, next, take, label, y, children }: ButtonProps): ReactNode {
  const isNext = number === next
  return (
    <button
      type="button"
      data-choice
      aria-label={label}
      className={`h-6 whitespace-nowrap px-1.5 text-left ${y === undefined ? '' : 'absolute left-2'} ${
        isNext
          ? 'bg-ink font-semibold text-paper [&_*]:text-paper'
          : 'text-ink2 underline decoration-rule2 underline-offset-4 hover:bg-wash hover:text-ink hover:decoration-ink'
      }`}
      style={y === undefined ? undefined : { top: y - 12 }}
      onClick={() => take(number)}
    >
      {children}
      {isNext && ' →'}
    </button>
  )
}
