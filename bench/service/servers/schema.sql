CREATE TABLE accounts (id integer PRIMARY KEY, balance integer NOT NULL CHECK (balance >= 0));
CREATE TABLE payments (id uuid PRIMARY KEY, payer integer NOT NULL, payee integer NOT NULL, step integer NOT NULL, receipt text);
CREATE TABLE items (id integer PRIMARY KEY, position integer NOT NULL, text text NOT NULL);
CREATE INDEX ON items (position);
CREATE TABLE bookings (id uuid PRIMARY KEY, room integer NOT NULL, start integer NOT NULL);
CREATE INDEX ON bookings (room, start);

-- Like an actor, an account exists from its first change.
CREATE FUNCTION add(account integer, amount integer, OUT result integer) LANGUAGE plpgsql AS $$
BEGIN
  UPDATE accounts SET balance = balance + amount WHERE id = account RETURNING balance INTO result;
  IF NOT FOUND THEN INSERT INTO accounts VALUES (account, amount) RETURNING balance INTO result; END IF;
END $$;

-- A fixed lock order prevents deadlocks. The hot accounts have the lowest IDs, so they are locked last.
CREATE FUNCTION transfer(payer integer, payee integer) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  UPDATE accounts SET balance = balance + CASE id WHEN payer THEN -1 ELSE 1 END WHERE id = greatest(payer, payee);
  UPDATE accounts SET balance = balance + CASE id WHEN payer THEN -1 ELSE 1 END WHERE id = least(payer, payee);
END $$;
