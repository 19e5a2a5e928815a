import { namedOutsideCi } from './archives.fixture.ts'
import { testFolders } from './folders.fixture.ts'

testFolders(namedOutsideCi)
