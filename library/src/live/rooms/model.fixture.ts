/**
 * Compares rooms with a simple model, under random actions and faults. Each page counts its states and events, and an event
 * names its room and its time. So any received value shows whether it may have arrived, and in which order.
 */
import { expect } from 'vitest'
import { IndefiniteError, Unavailable } from '../../index.ts'
import { type LiveCluster, Lot, playLive, sleep } from '../live.fixture.ts'
import { boards, silence, stall, until } from './rooms.fixture.ts'

type Cluster = LiveCluster<typeof boards>

const users = ['ann', 'bob', 'cy', 'dan']
const rooms = ['a/1', 'b/1']
/** [PR3] By then, a permission that could not be confirmed is stale. The rest is for the ticks, and the way of an event. */
const revocationMs = 5_500
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item

interface Ban {
  readonly user: string
  readonly fromMs: number
  untilMs: number
}

/** What has happened in a run, so that a test can require that the checks had something to check. */
export type Coverage = Record<'events' | 'revocations' | 'staleLists' | 'leaders', number>

class Page {
  room: string | undefined
  x = 0
  readonly network
  readonly #client
  readonly #name: string
  readonly user: string
  readonly #bans: readonly Ban[]
  readonly #coverage: Coverage
  #joined: ReturnType<ReturnType<Cluster['connect']>[0]['board']['join']> | undefined
  #emitted = 0

  constructor(cluster: Cluster, number: number, bans: readonly Ban[], coverage: Coverage) {
    this.user = users[number % users.length] as string
    this.#name = `p${number}`
    this.#bans = bans
    this.#coverage = coverage
    ;[this.#client, this.network] = cluster.connect(number % cluster.apps.length, { token: this.user })
    this.network.carry = () => sleep(Math.random() * 5).then(() => true)
  }

  get entry(): string {
    return `${this.user} ${this.#name} ${this.room} ${this.x}`
  }

  /** Comparable with the entries of the other pages. */
  get view(): string[] | string | undefined {
    const state = this.#joined?.state()
    if (state?.error || state?.isStale || state?.isLoading) return state.error?.message ?? 'behind'
    return state?.others.map(({ profile, state }) => `${profile.user} ${state.text} ${state.x}`).sort()
  }

  move(room: string | undefined, failures: string[]): void {
    this.#joined?.leave()
    this.room = room
    this.#joined = undefined
    if (room === undefined) return
    const last = new Map<string, number>()
    // [PR5] Its earlier joins are other peers, whose events can still be on a slow connection.
    const emittedBefore = this.#emitted
    const check = (isRight: boolean, what: string) => isRight || failures.push(`${this.#name}: ${what}`)
    const joined = this.#client.board.join(room, {
      state: { x: this.x, text: `${this.#name} ${room}` },
      onEvent: (event, from) => {
        const [sender, sentIn, number, atMs] = JSON.parse(String(event))
        const isBanned = (user: string) =>
          this.#bans.some(
            ban => ban.user === user && atMs > ban.fromMs + revocationMs && performance.now() < ban.untilMs,
          )
        check(
          (sender !== this.#name || number <= emittedBefore) &&
            sentIn === room &&
            from.state.text === `${sender} ${room}`,
          `foreign ${event}`,
        )
        check(number > (last.get(from.id) ?? 0), `repeated or late ${event}`)
        check(!isBanned(this.user) && !isBanned(from.profile.user), `banned ${event}`)
        check(joined.state().error === undefined, `${event} after an error`)
        last.set(from.id, number)
        this.#coverage.events += 1
      },
    })
    joined.subscribe(({ others, error, isStale }) => {
      check(
        others.every(({ state }) => state.text?.endsWith(room)),
        'a peer of another room',
      )
      check(error === undefined || others.length === 0, 'a list with an error')
      this.#coverage.revocations += Number(error?.message === 'banned')
      this.#coverage.staleLists += Number(isStale && others.length > 0)
    })
    this.#joined = joined
  }

  /** Large states fill the window of a slow page. */
  set(): void {
    this.#joined?.set({
      x: ++this.x,
      text: `${this.#name} ${this.room}`,
      padding: 'x'.repeat(pick([0, 900])),
    })
  }

  emit(): void {
    this.#joined?.emit(JSON.stringify([this.#name, this.room, ++this.#emitted, performance.now()]))
  }
}

/** Setting a price is idempotent, and a fault can outlast its deadline. */
async function setPrice({ apps }: Cluster, user: string, price: number): Promise<void> {
  for (;;) {
    try {
      return await pick(apps).get(Lot, user).set({ price })
    } catch (error) {
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
    }
  }
}

/** Causes a fault, and returns the function that repairs it. */
function injectFault(cluster: Cluster, pages: readonly Page[]): () => void {
  const { sim, apps } = cluster
  const leaders = apps.flatMap(({ wiring }, at) =>
    wiring.groups.all.some(one => one.replica.leads) ? [at] : [],
  )
  const at = pick([...leaders, ...leaders, ...sim.nodes.keys()])
  const node = sim.nodes[at] as string
  const kill = (process: number) => {
    const revive = silence(cluster, process)
    for (const { network } of pages) if (network.to === process) network.to = pick([...apps.keys()])
    cluster.endpoint(process).disconnectAll()
    return revive
  }
  const faults = [
    () => {
      const revive = kill(at)
      sim.crash(node)
      return () => {
        sim.restart(node)
        revive()
      }
    },
    () => kill(apps.length - 1),
    () => {
      sim.partition(
        [node],
        sim.nodes.filter(other => other !== node),
      )
      return () => sim.heal()
    },
    () => {
      sim.pause(node, 60_000)
      return () => sim.resume(node)
    },
    () => {
      const page = pick(pages)
      page.network.to = pick([...apps.keys()])
      return stall(page)
    },
  ]
  return pick(faults)()
}

export async function playRooms(seed: number, rounds: number): Promise<Coverage> {
  const coverage = { events: 0, revocations: 0, staleLists: 0, leaders: 0 }
  const program = async (cluster: Cluster) => {
    const bans: Ban[] = []
    const failures: string[] = []
    const leaders = new Set<string>()
    const pages = Array.from({ length: 7 }, (_, number) => new Page(cluster, number, bans, coverage))
    const act = async (durationMs: number) => {
      for (
        const dueMs = performance.now() + durationMs;
        performance.now() < dueMs;
        await sleep(pick([0, 10, 60]))
      ) {
        const [page, dice] = [pick(pages), Math.random()]
        if (dice < 0.02) page.move(pick([...rooms, ...rooms, undefined]), failures)
        else if (dice < 0.6) page.set()
        else page.emit()
      }
    }
    const toggleBan = async (user: string) => {
      const ban = bans.find(one => one.user === user && one.untilMs === Number.POSITIVE_INFINITY)
      if (ban !== undefined) ban.untilMs = performance.now()
      await setPrice(cluster, user, ban ? 0 : 1)
      if (ban === undefined) bans.push({ user, fromMs: performance.now(), untilMs: Number.POSITIVE_INFINITY })
    }
    for (const page of pages) page.move(pick(rooms), failures)
    for (let round = 0; round < rounds; round++) {
      await act(500)
      const repairs = Array.from({ length: pick([1, 1, 2]) }, () => injectFault(cluster, pages))
      const toggled = toggleBan(pick(users))
      await act(pick([300, 2_500, 8_000]))
      for (const repair of repairs.reverse()) repair()
      await Promise.all([toggled, act(1_000)])
      const isBanned = ({ user }: Page) =>
        bans.some(ban => ban.user === user && ban.untilMs > performance.now())
      const expected = pages.map(page => {
        if (page.room === undefined || isBanned(page)) return page.room && 'banned'
        const others = pages.filter(other => other !== page && other.room === page.room && !isBanned(other))
        return others.map(({ entry }) => entry).sort()
      })
      const views = () => pages.map(({ view }) => view)
      const dueMs = performance.now() + 20_000
      await until(
        () => JSON.stringify(views()) === JSON.stringify(expected) || performance.now() > dueMs,
        30_000,
      )
      expect([failures, views()]).toEqual([[], expected])
      leaders.add(cluster.apps.map(({ wiring }) => wiring.groups.all.map(one => one.replica.leads)).join())
    }
    coverage.leaders = leaders.size
  }
  await playLive(boards, program, { seed, ...(seed % 2 === 0 && { replicas: 3 }) })
  return coverage
}
