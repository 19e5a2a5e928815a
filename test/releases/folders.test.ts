import { namedInCi } from './archives.fixture.ts'
import { testFolders } from './folders.fixture.ts'

testFolders(namedInCi)
