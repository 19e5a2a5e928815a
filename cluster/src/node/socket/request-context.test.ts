import { expect, test } from 'vitest'
import { frameOf, requestOf, toBeFilledIn } from '../../client/request.ts'
import type { OpenRequest } from '../gateway/request-recorder.ts'
import { noteOrigin, requestContext, traceparentIn } from './request-context.ts'
import { readFrame } from './socket-frame.ts'

const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`

function received(context: string) {
  const request = requestOf({ type: 'routes', deadlineMs: toBeFilledIn }, undefined, context)
  const text = readFrame(frameOf([{ number: 1, request, nodeDue: 1 }], 0))?.[0]?.[2]
  const open = {} as OpenRequest
  noteOrigin(open, text)
  return { traceparent: traceparentIn(text), ...open }
}

test('[FN5] a frame carries the longest name in any script, beside a trace', () => {
  const label = `transaction ${'注'.repeat(60)}`
  expect(received(requestContext(traceparent, label, 1_600))).toEqual({ traceparent, label, sharedBy: 1_600 })
  expect(received(requestContext(undefined, 'internal a b'))).toEqual({
    traceparent: '',
    label: 'internal a b',
  })
  expect(received(requestContext(traceparent, `method ${'é'.repeat(500)}`, 1e9)).label).toMatch(
    /^method é{92}/,
  )
})

test('[FN5] the plain traceparent of other clients is unchanged', () => {
  expect(received(traceparent)).toEqual({ traceparent })
})
