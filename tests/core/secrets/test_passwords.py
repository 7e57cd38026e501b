"""The rule finds passwords as people write them, and leaves other settings alone."""

import json
from base64 import b64encode

import pytest

from wavetank.core.secrets.passwords import map_passwords, passwords_in
from wavetank.core.secrets.secret_texts import hide_in_message, may_stand_for, register_passwords


def hidden(data):
    return map_passwords(data, lambda password: "redacted_1")


@pytest.mark.parametrize(
    ("form", "password"),
    [
        ("postgres://app:{}@db:5432/shop?user=a@b", "p%40ss%2Fw"),
        ("postgres://app:{}@db/shop", "p@ss/w"),
        ("redis://:{}@cache", "abc"),
        ("https://{}@git.example/shop", "ghp_madeUpMadeUpMadeUp12"),
        ("app:{}@tcp(db:3306)/shop", "s3:cret"),
        ("jdbc:mysql://db/shop?user=app&password={}&ssl=true", "a;b"),
        ("Server=db;User Id=sa;Password={};Encrypt=true", "two words"),
        ("Password={};Server=db", "Tr0ub&dor"),
        ("host=db password={} user=app", "abc"),
        ("--password={}", 'it\'s "a" b&c'),
        ("--auth-options=password={}", "abc"),
        ("-Xmx1g -Ddb.password={} -Dx=1", "abc"),
        ("PGPASSWORD={} psql -h db; sleep 5", "1234"),
        ("export DB_PASSWORD='{}'; sleep 5", 'a "b" c'),
        ('export DB_PASSWORD="{}" && run', r"a \"b\" c"),
        ("redis-server --requirepass {} --port 1", "abc"),
        ("run --db-password '{}'", "a b"),
        ("mysqladmin ping -uroot -p{}", "root"),
        ("redis-cli -h cache -a {} ping", "abc"),
        ("curl -u admin:{} http://web", "abc"),
        ("Authorization: Bearer {}", "abc.DEF-123"),
        ("port 1\nrequirepass {}\n", "abc"),
        ("db:\n  password: {} # old\n  user: app\n", "two words"),
        ("db:\n  password: >-\n    {}\n  user: app\n", "two\n    lines"),
        ("[db]\npassword = {}\nuser = app\n", "two words"),
        ("db.password={}\ndb.user=app\n", "two words"),
        ("a: {{user: app, password: {}}}", "abc"),
        ("<db><password>{}</password></db>", "a b"),
        ("env:\n- name: DB_PASSWORD\n  value: {}\n", "abc"),
        ("EnvVar(name='DB_PASSWORD', value='{}')", "abc"),
        ('sends ["--password","{}","--port"]', "abc"),
        ("-----BEGIN PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----", "bWFkZQ\ndXA"),
        ("PRIVATE KEY-----\n{}\n-----END PRIVATE KEY-----\na: 1\n-----BEGIN\n-----END", "bWFkZQ"),
        ("module.exports = {{auth: {{password: '{}'}}}}", "abc"),
        ('settings = {{"auth": {{"password": "{}"}}}}', "abc"),
        ("secret: {{name: db}}\nauth: 'password: {}'", "abc"),
        ("smtp://me@shop.example:{}@mail:587", "abc"),
        ("jdbc:oracle:thin:app/{}@db:1521/shop", "abc"),
        ("db.password=${{DB_PASSWORD:{}}}", "abc"),
        ("PW=${{PW:-{}}} run", "abc"),
        ('password\t= """{}"""', "a b"),
        ("requirepass {}\r\n", "abc"),
        ("sentinel auth-pass main {}\n", "abc"),
        ("[OUTPUT]\n  HTTP_Passwd {}\n", "abc"),
        ("proxy_pass backend;\nproxy_set_header X-Api-Key {};\n", "abc"),
        ("CREATE USER app WITH PASSWORD '{}';", "it''s"),
        ("CREATE USER app IDENTIFIED BY '{}';", "abc"),
        ("define('DB_PASSWORD', '{}');", "abc"),
        ("$db['password'] = '{}';", "abc"),
        ('<add key="DbPassword" value="{}"/>', "abc"),
        ("<password><![CDATA[{}]]></password>", "abc"),
        ("RABBITMQ_ERLANG_COOKIE={}", "abc"),
        ("run --password \\\n  {}", "abc"),
        ("run \\\n  --password={} \\\n  --port=1", "abc"),
        ("mysql -h db \\\n  -p{}", "abc"),
    ],
)
def test_only_the_password_in_a_text_is_replaced(form, password):
    assert hidden(form.format(password)) == form.format("redacted_1")
    assert not passwords_in(form.format("redacted_1"))


@pytest.mark.parametrize(
    "command",
    [
        "redis-cli -h cache -a {} ping",
        "mysqladmin ping -uroot -p{}",
        "mongosh -u app -p {} --quiet",
        "sqlcmd -U sa -P {}",
        "curl -u admin:{} http://web",
    ],
)
def test_a_command_has_its_password_also_as_a_list(command):
    def places(password):
        return {"args": [command.format(password)], "command": command.format(password).split()}

    assert hidden(places("abc")) == places("redacted_1")


def test_any_file_of_a_config_map_is_searched():
    def places(text):
        return {"data": {"rule": text}, "binaryData": {"a.ini": b64encode(text.encode()).decode()}}

    assert hidden(places("password=abc")) == places("password=redacted_1")


@pytest.mark.slow
@pytest.mark.parametrize("part", ["key=", "curl a ", '"a:b",', " ", "PRIVATE KEY----- a\n"])
def test_a_long_text_takes_no_quadratic_time(part):
    """Quadratic time would be minutes."""
    assert not passwords_in("key: a" + part * 40_000 + "b")


def test_many_placeholders_take_no_exponential_time():
    saved = "a=redacted_1," * 50 + "end"
    assert may_stand_for(saved, "a=x,y," * 50 + "end")
    assert not may_stand_for(saved, "a=x," * 100 + "other")


@pytest.mark.parametrize(
    "name", ["DB_PASSWORD", "MYSQL_PWD", "dbPass", "JWT_SECRET", "API_KEY", "AWS_SECRET_ACCESS_KEY"]
)
@pytest.mark.parametrize("password", ["abc", "1234", "postgres", "$ecret1", "a 'b'\n\"c\"\n"])
def test_a_setting_that_is_named_like_a_credential_has_a_password(name, password):
    def places(value):
        variable = {"env": [{"name": name, "value": value}]}
        operation = {"op": "add", "path": f"/data/{name}", "value": value}
        embedded = json.dumps(variable, separators=(",", ":")) + "\n"
        return [variable, {"data": {name: value}}, [f"--{name}", value], operation, embedded]

    assert hidden(places(password)) == places("redacted_1")


@pytest.mark.parametrize(
    "setting",
    [
        *("TOKEN_TTL=3600", "PASSWORD_FILE=/run/x", "SECRET_NAME=db", "TLS_SECRET=web-tls"),
        *("DB_PASSWORD=$(PASSWORD)", "DB_PASSWORD=${PASSWORD}", "DB_PASSWORD=$PASSWORD"),
        *("USE_TOKEN=true", "ALLOW_EMPTY_PASSWORD=yes", "DB_PASSWORD=", "PWD=/srv/app"),
        *("AUTH_URL=http://auth-v2:8080/a@b", "PASSWORD_ENCRYPTION=scram-sha-256", "KEY=color"),
        *("GOOGLE_APPLICATION_CREDENTIALS=/etc/key.json", "existingSecret=db", "BYPASS=cache"),
        *("URL=postgres://app:$(PASSWORD)@db", "REPO=ssh://git@host/shop", "MAX_TOKENS=4096"),
        "password=<secret>",
        *("ping=1000", "pinned=4829", "spin=4829", "SPIN=4829", "maxSpin=4829", "mapping=8080"),
        *("cpu-pin=1024", "vcpuPin=1024", "VERSION_PIN=2024", "LED_PIN=17", "pin=0-3,8"),
        *("pin=v1.2.3", "pin=true", "PIN_LENGTH=1000", "BYPASS_CODE=4829"),
    ],
)
def test_a_harmless_setting_stays(setting):
    name, _, value = setting.partition("=")
    data = [{"env": [{"name": name, "value": value}]}, {"data": {name: value}}, f"run {setting} x"]
    assert hidden(data) == data


def test_references_and_labels_stay():
    data = {
        "data": [{"secretKey": "ADMIN_PASSWORD"}],  # of an ExternalSecret
        "labels": {"token": "blue"},
        "env": [{"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}],
        "spec": {"secret": "db", "secretKey": "password", "automountServiceAccountToken": False},
        "args": ["--no-password", "--port", "80", "--password-file", "pw.txt"],
        "command": ["mongo-express", "-p", "8081"],
        "message": "token expired",
    }
    assert hidden(data) == data


@pytest.mark.parametrize("password", ["abc", "rollout", "orders-db"])
def test_a_word_or_a_name_is_hidden_only_after_its_setting(password):
    register_passwords({"name": "orders-db", "args": [f"--password={password}"]})
    shown = hide_in_message(f"{password} has --password={password} now")
    assert shown == f"{password} has --password=redacted now"


@pytest.mark.parametrize("field", ["env[0].value", "spec.args[1]", "spec.adminPassword"])
def test_a_word_is_hidden_as_the_value_of_a_field_that_can_have_a_password(field):
    register_passwords({"args": ["--password=admin"]})
    shown = hide_in_message(f"'admin': {field} is 'other' instead of 'admin'")
    assert shown == f"'admin': {field} is 'other' instead of 'redacted'"


@pytest.mark.parametrize(
    "name",
    [
        *("pin", "PIN", "card_pin", "cardPin", "HSMPin", "userPIN", "SIMPIN", "pinCode"),
        *("PIN_NUMBER", "passcode", "PASSCODE", "door-pass-code"),
    ],
)
@pytest.mark.parametrize("password", ["0042", "482913", "12-34-56", "x7Kq"])
def test_a_pin_or_a_passcode_is_a_password(name, password):
    def places(value):
        variable = {"env": [{"name": name, "value": value}]}
        texts = [f"{name}: {value}", f"run --{name} {value}", f"got {{'{name}': '{value}'}}"]
        return [variable, {"data": {name: value}}, {"spec": {name: value}}, *texts]

    assert hidden(places(password)) == places("redacted_1")
    assert hidden({"spec": {name: 4829}}) == {"spec": {name: 0}}
