import { expect, test } from 'vitest'
import { countsIn, namesOfCode, partOf } from './callgrind.ts'

const perfMap = `0x1000 20 JS:~old file:///a/old.ts:1:1
0x1000 1200 JS:*add file:///a/batcher.ts:55:6
3000 10 JS:^add file:///b/batcher.ts:60:6
`

test('generated code counts for its function, whatever its tier, folder and line', () => {
  const dump = `fn=0x0000000000001000
0x1004 5
0x2100 7
0x3008 1
0x9000 2
`
  expect(Object.fromEntries(countsIn(dump, namesOfCode(perfMap)))).toEqual({
    'JS add batcher.ts': 13,
    'JS without a name': 2,
  })
})

test('the cost of a call counts only for the callee', () => {
  const dump = `fn=v8::internal::Heap::Scavenge(int)'2
0x500 3
cfn=malloc
calls=1 0x600
0x504 40
0x508 1
fn=malloc
0x600 40
`
  expect(Object.fromEntries(countsIn(dump, namesOfCode('')))).toEqual({
    'v8::internal::Heap::Scavenge': 4,
    malloc: 40,
  })
})

test.each([
  ['v8::internal::Heap::Scavenge', 'collector'],
  ['v8::internal::compiler::GraphReducer::ReduceTop', 'compiler'],
  ['v8::internal::Parser::ParseFunction', 'compiler'],
  ['v8::internal::JsonParser::ParseJson', 'work'],
  ['JS onSweep sweeper.ts', 'work'],
])('%s belongs to the %s', (name, part) => {
  expect(partOf(name)).toBe(part)
})
