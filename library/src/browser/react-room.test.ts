/** Runs `useRoom` in React's strict mode, with the real client and a scripted server. */
import { act, createElement, type ReactNode, StrictMode, useEffect } from 'react'
import { createRoot, type Root } from 'react-dom/client'
import { renderToString } from 'react-dom/server'
import { afterEach, beforeEach, expect, expectTypeOf, test, vi } from 'vitest'
import type { boards } from '../live/rooms/rooms.fixture.ts'
import { clientOver } from './client.ts'
import type { Transport } from './connection.ts'
import { type ClientMessage, encode, type RoomMessage, type ServerMessage } from './protocol.ts'
import { useRoom } from './react.ts'
import type { LiveClient } from './types.ts'

interface Props {
  readonly id: string
  readonly x?: number
  readonly onEvent?: (event: unknown) => void
  readonly child?: (room: ReturnType<typeof useBoard>) => ReactNode
}

let client: LiveClient<typeof boards>
let root: Root
let sent: ClientMessage[]
let rendered: ReturnType<typeof useBoard>[]
let deliver: ((text: string) => void) | undefined

beforeEach(() => {
  sent = []
  rendered = []
  deliver = undefined
  const open: Transport['open'] = (_hello, onText) => {
    deliver = onText
    return { send: text => sent.push(JSON.parse(text)), close: () => undefined }
  }
  client = clientOver({ open, isReliable: true }, {})
  // The components render no elements, so React needs only this much of a DOM.
  vi.stubGlobal('window', { HTMLIFrameElement: class {} })
  vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true)
  root = createRoot(
    Object.assign(new EventTarget(), {
      nodeType: 1,
      tagName: 'div',
      ownerDocument: null,
      firstChild: null,
    }) as never,
  )
})
afterEach(async () => {
  await act(async () => root.unmount())
  client.$close()
  vi.unstubAllGlobals()
})

function useBoard({ id, x = 0, onEvent }: Omit<Props, 'child'>) {
  return useRoom(client.board, id, {
    state: { x },
    onEvent(event, from) {
      expectTypeOf(event).toEqualTypeOf<string | number>()
      expectTypeOf(from.profile).toEqualTypeOf<{ user: string; badge: string }>()
      onEvent?.(event)
    },
  })
}

function Board(props: Props): ReactNode {
  const room = useBoard(props)
  rendered.push(room)
  return props.child?.(room)
}

const receive = (message: ServerMessage) => act(async () => deliver?.(encode(message)))
const change = (id: number, fields: Partial<RoomMessage>) =>
  receive({ type: 'room', id, peers: [], ...fields })
const snapshot = (id: number) =>
  change(id, {
    self: 'me',
    peers: [
      ['me', { x: 0 }, {}],
      ['bob', { x: 1 }, { user: 'bob' }],
      ['cy', { x: 2 }, { user: 'cy' }],
    ],
  })

async function render(...all: Props[]): Promise<void> {
  const wasConnected = deliver !== undefined
  await act(async () =>
    root.render(createElement(StrictMode, null, ...all.map(props => createElement(Board, props)))),
  )
  const limits = { maxMessageBytes: 1_000, maxSubscriptions: 10, maxMutations: 10 }
  if (!wasConnected)
    await receive({ type: 'welcome', revision: 3, user: 'ann', atMs: 0, keysExpireAt: 0, ...limits })
}

test('[PR12] components with equal arguments join once, and leave with the last one', async () => {
  await render({ id: 'a' }, { id: 'a', x: 9 })
  expect(rendered.at(-1)).toMatchObject({ others: [], isLoading: true })
  await snapshot(1)
  expect(rendered.slice(-4).map(({ others }) => others.length)).toEqual([2, 2, 2, 2])
  await render({ id: 'a', x: 5 })
  expect(sent).toMatchObject([{ type: 'join', id: 1, name: 'board', args: '"a"', state: '{"x":0}' }])
  await render()
  expect(sent.slice(1)).toEqual([{ type: 'leave', id: 1 }])
})

test('[PR12] new arguments leave the room, and never show its peers in the next one', async () => {
  const onEvent = vi.fn()
  await render({ id: 'a', onEvent })
  await snapshot(1)
  const previous = rendered.splice(0).at(-1)
  await render({ id: 'b', x: 3, onEvent })
  await change(1, { events: [['bob', 1, 'late']] })
  previous?.set({ x: 8 })
  previous?.emit('late')
  await snapshot(2)
  expect(sent.slice(1)).toMatchObject([
    { type: 'leave', id: 1 },
    { type: 'join', id: 2, args: '"b"', state: '{"x":3}' },
  ])
  expect([rendered[0]?.others, rendered.at(-1)?.others.length, onEvent.mock.calls]).toEqual([[], 2, []])
})

test('[PR8] an event reaches the latest onEvent once, and unchanged parts keep their identity', async () => {
  const [first, second] = [vi.fn(), vi.fn()]
  await render({ id: 'a', onEvent: first })
  await snapshot(1)
  const before = rendered.at(-1)
  await render({ id: 'a', onEvent: second })
  await change(1, {
    peers: [['bob', { x: 4 }]],
    events: [
      ['bob', 1, 'wave'],
      ['me', 1, 'own'],
    ],
  })
  const after = rendered.splice(0).at(-1)
  expect([first.mock.calls, second.mock.calls]).toEqual([[], [['wave']]])
  expect(after?.others[0]).toEqual({ id: 'bob', profile: { user: 'bob' }, state: { x: 4 } })
  expect([after?.others[1] === before?.others[1], after?.set === before?.set]).toEqual([true, true])
  await change(1, { peers: [['me', { x: 1 }]] })
  expect(rendered).toEqual([])
  after?.emit('hello')
  // @ts-expect-error: the schema accepts no such event.
  after?.emit(true)
  expect(sent[1]).toEqual({ type: 'emit', id: 1, number: 1, event: '"hello"' })
})

test('a state that a child sets while it mounts is the first one', async () => {
  function Child({ set }: Pick<ReturnType<typeof useBoard>, 'set'>): null {
    useEffect(() => set({ x: 7 }), [set])
    return null
  }
  await render({ id: 'a', child: ({ set }) => createElement(Child, { set }) })
  expect(sent).toMatchObject([{ type: 'join', state: '{"x":7}' }])
})

test('a server renders the loading state, and opens no connection', async () => {
  renderToString(createElement(Board, { id: 'a' }))
  await act(async () => undefined)
  expect([deliver, rendered.map(({ isLoading }) => isLoading)]).toEqual([undefined, [true]])
})
