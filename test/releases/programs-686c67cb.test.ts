import { testPrograms } from './programs.fixture.ts'

testPrograms('686c67cb', [])
