import { afterEach } from 'vitest'
import { describeStorage } from '../storage.contract.ts'
import type { StoreLimits } from '../store-limits.ts'
import { changeRow, cleanUp, later, newFolder } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

afterEach(cleanUp)

function describeSqlite(name: string, limits: Partial<StoreLimits>): void {
  describeStorage(name, () => {
    const folder = newFolder()
    let store = openSqlite(folder, { limits })
    later(() => store.close())
    const reopen = () => {
      store.close()
      store = openSqlite(folder, { limits })
      return store
    }
    return {
      store,
      crash: reopen,
      failNextCommit: () => store.limitBytes(100_000),
      flipBit(actor, key) {
        store.close()
        changeRow(store.file, actor, key)
        return reopen()
      },
    }
  })
}

describeSqlite('sqlite', {})
describeSqlite('sqlite that writes each turn straight into the rows', { turnBytes: 0 })
describeSqlite('sqlite that sets each row apart', { turnBytes: 0, largeBytes: 0 })
describeSqlite('sqlite that moves one row with each commit', {
  journalBytes: 0,
  moveBytes: 100,
  rowsPerCommit: 1,
})
