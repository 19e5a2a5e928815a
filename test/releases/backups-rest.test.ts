import { namedOutsideCi } from './archives.fixture.ts'
import { testBackups } from './backups.fixture.ts'

testBackups(namedOutsideCi)
