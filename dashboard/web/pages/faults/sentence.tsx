/** The sentence that says what is about to break. Each underlined word is a choice. */
import type { ReactNode } from 'react'
import { Choice, Field, type Option, Sentence } from '../../components/sentence.tsx'
import { type Draft, type FaultDraftKind, problemsOf, sidesIn } from './draft.ts'

export interface Names {
  readonly nodes: readonly string[]
  readonly groups: readonly string[]
  /** By type: its subject, and whether an actor handles it. */
  readonly messages: Readonly<Record<string, { readonly about: string; readonly isHandled: boolean }>>
}

interface Props extends Names {
  readonly kind: FaultDraftKind
  readonly draft: Draft
  readonly change: (change: Partial<Draft>) => void
}

export function FaultSentence(props: Props): ReactNode {
  return <Sentence>{sentences[props.kind](props)}</Sentence>
}

const sentences: Readonly<Record<FaultDraftKind, (props: Props) => ReactNode>> = {
  kill: props => <>Kill {node(props)}.</>,
  pause: props => <>Pause {node(props)}.</>,
  'slow-disk': props => (
    <>
      Delay each disk commit on {node(props)} by {typed(props, 'diskMs', 'Added latency in milliseconds')} ms{' '}
      {time(props)}.
    </>
  ),
  partition: props => (
    <>
      Partition {side(props)} from {other(props)}, {direction(props)} {time(props)}.
    </>
  ),
  drop: props => <>Drop {share(props)}.</>,
  delay: props => (
    <>
      Delay {messages(props)} by {typed(props, 'minMs', 'Minimum delay in milliseconds')} to{' '}
      {typed(props, 'maxMs', 'Maximum delay in milliseconds')} ms
      {time(props)}.
    </>
  ),
  duplicate: props => <>Duplicate {share(props)}.</>,
  reorder: props => <>Reorder {share(props)}.</>,
  crash: props => (
    <>
      Kill {node(props)} {step(props)} {count(props)} {handled(props)} for {group(props)}, and{' '}
      {restartChoice(props)}.
    </>
  ),
}

/** A choice whose value is a part of the draft. */
function choice<Name extends keyof Draft>(
  { draft, change }: Props,
  name: Name,
  label: string,
  options: readonly Option<Draft[Name]>[],
): ReactNode {
  return (
    <Choice label={label} value={draft[name]} options={options} choose={value => change({ [name]: value })} />
  )
}

function typed({ draft, change }: Props, name: 'diskMs' | 'minMs' | 'maxMs', label: string): ReactNode {
  const problem = problemsOf(draft)[name]
  return (
    <Field label={label} value={draft[name]} change={value => change({ [name]: value })} problem={problem} />
  )
}

const named = (value: string): Option<string> => ({ value, words: value })
const node = (props: Props) => choice(props, 'node', 'Node', props.nodes.map(named))

function side(props: Props): ReactNode {
  const options = sidesIn(props.nodes).map(value => ({ value, words: value.replace(',', ' and ') }))
  const choose = (side: string) => props.change({ side, other: '' })
  return <Choice label="Nodes to isolate" value={props.draft.side} options={options} choose={choose} />
}

function other(props: Props): ReactNode {
  const others = props.nodes.filter(id => !props.draft.side.split(',').includes(id))
  return choice(props, 'other', 'From', [{ value: '', words: 'all others' }, ...others.map(named)])
}

const direction = (props: Props) =>
  choice(props, 'direction', 'Direction', [
    { value: 'both', words: 'in both directions' },
    { value: 'deaf', words: 'inbound only', note: 'it can still send' },
    { value: 'mute', words: 'outbound only', note: 'it can still receive' },
  ])

const percents = [1, 5, 10, 20, 50, 100].map(value => ({ value, words: `${value} %` }))

const share = (props: Props) => (
  <>
    {choice(props, 'percent', 'Percentage', percents)} of {messages(props)} {time(props)}
  </>
)

const messageTypes = ({ messages }: Props) =>
  Object.entries(messages).map(([value, { about, isHandled }]) => ({
    value,
    words: value,
    note: about,
    isHandled,
  }))

/** `accept messages from any node to n3` */
function messages(props: Props): ReactNode {
  const { nodes, draft } = props
  const types = messageTypes(props)
  const others = (than: string) => [
    { value: '', words: 'any node' },
    ...nodes.filter(id => id !== than).map(named),
  ]
  return (
    <>
      {choice(props, 'type', 'Message type', [{ value: '', words: 'all' }, ...types])} messages from{' '}
      {choice(props, 'from', 'Sender', others(draft.to))} to{' '}
      {choice(props, 'to', 'Receiver', others(draft.from))}
    </>
  )
}

const times = [
  { value: 5, words: 'for 5 s' },
  { value: 10, words: 'for 10 s' },
  { value: 30, words: 'for 30 s' },
  { value: 60, words: 'for 1 min' },
  { value: 300, words: 'for 5 min' },
  { value: 0, words: 'until cleared' },
]

const time = (props: Props) => <>, {choice(props, 'seconds', 'Duration', times)}</>

const step = (props: Props) =>
  choice(props, 'step', 'Crash point', [
    { value: 'before', words: 'before it handles', note: 'the message is lost' },
    { value: 'handled', words: 'before it commits', note: 'nothing is written or sent' },
    { value: 'committed', words: 'after it commits', note: 'no response is sent' },
  ])

const count = (props: Props) =>
  choice(props, 'count', 'Occurrence', [
    { value: 1, words: 'the next' },
    { value: 2, words: 'the 2nd' },
    { value: 3, words: 'the 3rd' },
    { value: 5, words: 'the 5th' },
    { value: 10, words: 'the 10th' },
    { value: 100, words: 'the 100th' },
  ])

function handled(props: Props): ReactNode {
  const types = messageTypes(props).filter(({ isHandled }) => isHandled)
  return choice(props, 'handled', 'Message type', types)
}

const group = (props: Props) =>
  choice(props, 'group', 'Group', [{ value: '', words: 'any group' }, ...props.groups.map(named)])

const restartChoice = (props: Props) =>
  choice(props, 'restart', 'After the crash', [
    { value: 'no', words: 'leave it down' },
    { value: 'yes', words: 'restart it' },
  ])
