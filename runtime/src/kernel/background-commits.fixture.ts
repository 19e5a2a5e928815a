/** For unit tests: a store in memory whose commits end when the test says so. */
import type { Rows } from '../actor.ts'
import type { ActorId } from '../address.ts'
import { MemoryStorage } from '../storage/memory.ts'
import type { Storage } from '../storage/storage.ts'

export class BackgroundCommits extends MemoryStorage {
  /** Reads during a commit, for which a real store would block. */
  blockedReads = 0
  #finish: ((tookMs: number) => void) | undefined

  get isCommitting(): boolean {
    return this.#finish !== undefined
  }

  beginCommit(...[turn, writes, sightings, done]: Parameters<NonNullable<Storage['beginCommit']>>): void {
    if (this.isCommitting) throw new Error('a commit is already running')
    this.#finish = tookMs => {
      try {
        this.commit(turn, writes, sightings)
      } catch (error) {
        done({ error })
        return
      }
      done({ tookMs })
    }
  }

  finish(tookMs = 1): void {
    const finish = this.#finish
    if (finish === undefined) throw new Error('no commit is running')
    this.#finish = undefined
    finish(tookMs)
  }

  awaitCommit(): void {
    if (this.isCommitting) this.finish()
  }

  override rows(actor: ActorId): Rows {
    if (this.isCommitting) this.blockedReads++
    return super.rows(actor)
  }
}
