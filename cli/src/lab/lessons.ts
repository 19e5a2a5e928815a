/** All lessons, in the order in which they are listed. */
import { commit } from './commit.ts'
import { isolation } from './isolation.ts'
import type { Lesson } from './lesson.ts'
import { locks } from './locks.ts'
import { quorums } from './quorums.ts'
import { replication } from './replication.ts'
import { synod } from './synod.ts'

export const lessons: readonly Lesson[] = [commit, replication, isolation, locks, quorums, synod]
