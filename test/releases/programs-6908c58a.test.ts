import { testPrograms } from './programs.fixture.ts'

testPrograms('6908c58a', [])
