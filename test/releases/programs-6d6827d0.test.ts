import { testPrograms } from './programs.fixture.ts'

testPrograms('6d6827d0', [])
