/** Starts the library processes of the workflows benchmark. */
import { type MemberOptions, withMembersOf } from '../harness/members.ts'
import type { Processes } from '../harness/processes.ts'
import type { Member } from './member.ts'

export function withMembers<Result>(
  options: MemberOptions,
  use: (members: Processes<Member>) => Promise<Result>,
): Promise<Result> {
  return withMembersOf('./workflows/member.ts', options, use)
}
