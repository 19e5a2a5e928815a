import { expect, test, vi } from 'vitest'
import { ActiveWriter } from './active-writer.ts'
import { BackupPrefix } from './prefix.ts'

/** A prefix whose claim and requests the test scripts. */
const scripted = (fields: object): BackupPrefix =>
  Object.create(BackupPrefix.prototype, Object.getOwnPropertyDescriptors(fields))

test.each([
  ['hold', undefined],
  ['wait', 'another process has claimed s3://backups'],
])(
  'a shutdown reports a displacement only if there was one before its release (%s)',
  async (state, reason) => {
    const claim = { state, role: 'current', head: {}, record: {}, save() {} }
    const release = vi.fn(async (): Promise<string | undefined> => {
      claim.state = 'wait'
      return writer.fenceReason
    })
    const prefix = {
      url: 's3://backups',
      claim,
      release,
      options: { settings: {}, log() {} },
      data() {},
      step() {},
    }
    const scheduler = () => ({ flush: async () => true, status: () => ({}) })
    const ports = {
      scheduler,
      lastSlots: async () => ({}),
      hasQuorumKeyspaces: () => false,
      isDisconnected: () => false,
    }
    const writer = new ActiveWriter(scripted(prefix), ports as never)
    await writer.stop()
    expect(release).toHaveResolvedWith(reason)
  },
)

/** A member whose log is one slot ahead of the bucket. */
function stoppingMember(state = 'hold', hasQuorumKeyspaces = false) {
  const applied = { group: 2 }
  const head = { timeline: 'own', point: { file: 'backup', atMs: 0, slots: { group: 1 } } }
  const store = async (): Promise<boolean> => {
    head.point = { ...head.point, slots: { ...applied } }
    return true
  }
  const log = vi.fn()
  const flush = vi.fn(store)
  const step = vi.fn()
  const readLastPoint = vi.fn()
  const disconnect = vi.fn(async () => true)
  const prefix = {
    claim: { state, head, record: {}, save() {} },
    options: { settings: {}, log },
    data: () => ({ timeline: 'own', hasPeers: true, mayClaim: state === 'hold' }),
    step,
    release() {},
    sideMessage: () => 'this is a side timeline',
  }
  const ports = {
    scheduler: () => ({ flush, readLastPoint, status: () => ({}) }),
    lastSlots: async () => ({ ...applied }),
    disconnect,
    isDisconnected: () => disconnect.mock.calls.length > 0,
    hasQuorumKeyspaces: () => hasQuorumKeyspaces,
  }
  return {
    writer: new ActiveWriter(scripted(prefix), ports as never),
    store,
    log,
    flush,
    step,
    readLastPoint,
    disconnect,
    applied,
    head,
  }
}

test.each([true, false])(
  '[BU88] a member reads the head again before it reports a loss (stored: %s)',
  async isStored => {
    const { writer, store, log, flush, step } = stoppingMember()
    flush.mockResolvedValue(false)
    if (isStored) step.mockImplementation(store)
    await writer.stop()
    const report = [
      'error',
      expect.stringContaining('unless another member has stored them'),
      expect.anything(),
    ]
    expect(log.mock.calls).toEqual(isStored ? [] : [report])
  },
)

test('the report on quorum keyspaces does not suggest that a peer has stored their writes', async () => {
  const { writer, log, flush, applied, head } = stoppingMember('hold', true)
  Object.assign(head.point, { slots: applied, file: undefined })
  flush.mockResolvedValue(false)
  await writer.stop()
  const report = expect.stringMatching(/quorum keyspaces since the last full backup$/)
  expect(log).toHaveBeenLastCalledWith('error', report, expect.anything())
})

test.each([true, false])(
  '[BU138] a commit after the last point is stored or reported (bucket available: %s)',
  async isAvailable => {
    const { writer, log, flush, disconnect, applied, head } = stoppingMember()
    disconnect.mockImplementation(async () => {
      applied.group = 3
      if (!isAvailable) flush.mockResolvedValue(false)
      return true
    })
    await writer.stop()
    expect(head.point.slots.group).toBe(isAvailable ? 3 : 2)
    expect(log.mock.calls.map(([level]) => level)).toEqual(isAvailable ? [] : ['error'])
  },
)

test.each([
  [2, true],
  [4, false],
])('[BU138] on a side timeline, the last segment shows what is stored (slot %i)', async (slot, isLost) => {
  const { writer, log, flush, disconnect, applied, readLastPoint } = stoppingMember('side')
  const point = { file: 'backup', atMs: 0, slots: { ...applied }, segments: 1, checksums: {} }
  flush.mockResolvedValue(false).mockImplementationOnce(() => writer.publish(point))
  disconnect.mockImplementation(async () => {
    applied.group = 3
    return true
  })
  readLastPoint.mockResolvedValue({ ...point, slots: { group: slot } })
  await writer.stop()
  expect(log.mock.calls.some(([, message]) => message.includes('are not in the bucket'))).toBe(isLost)
})

test('[BU138] an idle member stores only one point', async () => {
  const { writer, flush } = stoppingMember()
  await writer.stop()
  expect(flush).toHaveBeenCalledOnce()
})

test('[HD24] the writer cancels the request of a successor without its secret, and keeps serving', async () => {
  const head = { timeline: 'own', successor: { id: 'other' } }
  const cancelHandover = vi.fn()
  const [log, drain] = [vi.fn(), vi.fn()]
  const prefix = scripted({
    claim: { state: 'hold', head, record: { role: 'current' }, acceptsSuccessor: false, cancelHandover },
    options: { settings: {}, log },
    data: () => ({ timeline: 'own', hasPeers: false }),
    error: 'a problem that the step has reported',
    isDisplaced: false,
    isExclusive: false,
    onStep: undefined,
  })
  const writer = new ActiveWriter(prefix, { drain } as never)
  prefix.onStep?.()
  await vi.waitFor(() => expect(cancelHandover).toHaveBeenCalledOnce())
  expect(log.mock.calls).toEqual([['error', expect.stringContaining('has not shown the secret'), {}]])
  expect([drain.mock.calls, writer.fenceReason]).toEqual([[], undefined])
})
